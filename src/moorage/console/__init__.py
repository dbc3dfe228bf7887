"""What commands share on a terminal: progress, work on many objects, and closed pipes."""
