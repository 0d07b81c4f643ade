# The mutations that `go run ./test/mutate` makes, and how many the tests must catch.
unleash:
  # The time limit, as a multiple of one run with coverage. If it is too low, mutants time out on a
  # busy machine, and count as neither killed nor lived.
  timeout-coefficient: 10
  # lived, not covered, timed out
  output-statuses: lct
  threshold: # in percent
    efficacy: 95
    mutant-coverage: 95
mutants:
  arithmetic-base: {enabled: true}
  conditionals-boundary: {enabled: true}
  conditionals-negation: {enabled: true}
  increment-decrement: {enabled: true}
  invert-negatives: {enabled: true}
