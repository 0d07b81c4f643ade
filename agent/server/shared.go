package server

import (
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
)

// sharedRoute returns the call that exchanges the cluster's channels. exchange is Config.ExchangeChannels.
func sharedRoute(exchange func([]byte) ([]byte, error)) route {
	return route{wire.PathNotifyShared, "POST", awa.RoleMember, nothing, func(_ *handler, r *request) error {
		body, err := exchange(r.PostBody())
		if err != nil {
			return err
		}
		r.SetContentType(jsonType)
		r.Response.SetBodyRaw(body)
		return nil
	}}
}
