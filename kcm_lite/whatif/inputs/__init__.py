"""Turn manifests, scenario files and what-if options into a scenario. Start with `reading`."""
