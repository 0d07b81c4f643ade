package store

import (
	"cmp"
	"encoding/json"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// load reads the file into s and checks its consistency: the sums and digests are right, each node
// matches its last change, and the node count matches the changes.
func (s *Store) load(tx *bolt.Tx) error {
	if err := checkFormat(tx); err != nil {
		return err
	}
	if err := checkSums(tx); err != nil {
		return err
	}
	m, nextID, high, err := getMeta(tx)
	if err != nil {
		return err
	}
	state := lastID(bucketOf(tx, bucketChanges))
	head := awa.Head{NextID: nextID}
	count := map[awa.Action]uint64{}
	keys := map[string]uint64{} // idempotency keys of the last awa.KeyWindow changes
	for c, err := range changesAfter(tx, 0) {
		switch {
		case err != nil:
			return err
		case c.Index > high.index:
			return damage("it claims to end at log index %d, before change %d", high.index, c.ID)
		case !json.Valid([]byte(c.Data)): // formatPlain has no digest that shows it
			return damage("the data of change %d can't be read", c.ID)
		}
		count[c.Action]++
		head.ClusterName = cmp.Or(c.ClusterName(), head.ClusterName) // formatPlain lacks keyName
		if c.Key != "" && state-c.ID < awa.KeyWindow {
			keys[c.Key] = c.ID
		}
	}
	nodes, err := loadNodes(tx)
	if err != nil {
		return err
	}
	if m.State == unproven {
		m.State = state
	}
	created, updated, deleted := count[awa.Create], count[awa.Update], count[awa.Delete]
	countsMatch := nextID == created+1 && uint64(len(nodes))+deleted == created && created+updated+deleted == state
	switch {
	case !countsMatch:
		return damage("%d nodes and %d as the next id don't fit %d changes", len(nodes), nextID, state)
	case m.State > state:
		return damage("it claims to be decided up to change %d, but has %d", m.State, state)
	case m.Cluster == "" && state != 0:
		return damage("it has changes of no cluster")
	}
	s.meta = m
	s.high = high
	s.list, err = awa.LoadList(state, head, nodes, keys)
	if err != nil {
		return damage("%v", err)
	}
	if !isPlain(tx) {
		s.digest, err = digestAt(tx, state)
	}
	return err
}

// checkFormat checks that the file has a known format, and all buckets.
func checkFormat(tx *bolt.Tx) error {
	if bucketOf(tx, bucketMeta) == nil {
		return damage("it has no node list")
	}
	version := metaValue(tx, keyFormat)
	switch {
	case version == "":
		return damage("it has no format version")
	case version == formatPlain && metaValue(tx, keySum) != "":
		return damage("its format version is damaged")
	case version != format && version != formatSummed && version != formatPlain:
		return awa.Faultf(awa.ErrFormat, "%s has the format version %q, this program knows version %s: use "+
			"the program that wrote it", tx.DB().Path(), version, format)
	}
	for _, name := range allBuckets() {
		if bucketOf(tx, name) == nil {
			return damage("the bucket %s is missing", name)
		}
	}
	return nil
}

// checkSums verifies the checksums of bucketMeta, bucketLog and bucketStable.
func checkSums(tx *bolt.Tx) error {
	if isPlain(tx) { // which has none
		for key := range entries(bucketOf(tx, bucketLog), nil) {
			if len(key) != len(idKey(0)) {
				return damage("the key %x in %s is not an index", key, bucketLog)
			}
		}
		return nil
	}
	if metaValue(tx, keySum) != metaSum(tx) {
		return damage("the bucket %s is damaged: its checksum differs", bucketMeta)
	}
	for _, bucket := range []string{bucketLog, bucketStable} {
		for key, stored := range entries(bucketOf(tx, bucket), nil) {
			if _, err := withoutSum(bucket, key, stored); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadNodes reads each node from its last change and checks the stored node against it.
func loadNodes(tx *bolt.Tx) (nodes []awa.Node, err error) {
	for key, value := range entries(bucketOf(tx, bucketNodes), nil) {
		var stored awa.Node
		id := idOf(key)
		if json.Unmarshal(value, &stored) != nil {
			return nil, damage("node %d can't be read", id)
		}
		delete(stored.Extra, "cluster_name") // formatPlain has it as an unknown key
		c, _, err := decodeChange(stored.Changed, bucketOf(tx, bucketChanges).Get(idKey(stored.Changed)))
		if err != nil {
			return nil, damage("node %d: %v", id, err)
		}
		n, _, _, err := c.Node()
		if err != nil || n.ID != id || c.Action == awa.Delete || len(awa.Differences(stored, n)) > 0 {
			return nil, damage("node %d is not what change %d made of it", id, c.ID)
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}
