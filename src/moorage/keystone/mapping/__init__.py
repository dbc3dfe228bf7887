"""An offline implementation of Keystone's mapping engine, with regex cost analysis."""
