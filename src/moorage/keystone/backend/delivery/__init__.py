"""Read which settings are approved and which files are in effect. Nothing here judges an edit."""
