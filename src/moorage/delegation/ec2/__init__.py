"""EC2 and S3 credentials whose authority comes from a grant."""
