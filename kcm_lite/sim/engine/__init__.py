"""Connect the API server, the controllers, the scheduler and the kubelets. Start with `engine`."""
