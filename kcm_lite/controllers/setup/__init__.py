"""What is needed to select and configure controllers, without importing any of them."""
