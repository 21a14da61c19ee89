"""What a simulated cluster needs in order to run for a long time, with outside clients."""
