"""HTTP handlers. They parse requests and format responses; decisions are made elsewhere."""
