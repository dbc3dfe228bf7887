"""The settings of mod_auth_mellon."""
