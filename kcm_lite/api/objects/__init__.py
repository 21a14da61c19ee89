"""Read, compare and share API objects. The API server and the controllers both use these rules."""
