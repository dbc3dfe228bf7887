"""Write a KeystoneProject for each ordinary project of a cloud in use."""
