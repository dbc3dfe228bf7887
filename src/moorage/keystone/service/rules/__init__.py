"""The rules that `decide` puts in order, by topic. Each is a pure function of the state."""
