"""Generate CustomResourceDefinitions from models, and validate those that users create."""
