"""Client-side code behind the administration commands."""
