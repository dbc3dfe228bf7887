"""The parts that the audits of Keystone and Cinder share."""
