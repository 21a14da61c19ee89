"""Client libraries for controllers: informers, work queues, events and leader election.

This subpackage provides everything that you need to write your own controller.
"""
