"""Run a cluster until a condition holds, and say why if it never will. Start with `wait`."""
