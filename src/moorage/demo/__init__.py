"""The demos of `moorage demo`. Each runs real servers on loopback and deletes its data afterwards."""
