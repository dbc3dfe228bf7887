"""Preview the changes in a Keystone by running the real controllers, with every write kept in memory.

resources -> simulation (controllers on `store` and `overlay`) -> changes -> report
"""
