"""What a long-lived process needs: signals, shutdown, memory tuning and a startup report."""
