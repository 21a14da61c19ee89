"""The CronJob controller creates Jobs on a repeating schedule.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``schedule`` module
finds the runs that are due, and ``jobs`` builds and deletes Jobs. `kcm_lite.api.cron` parses
schedules.
"""
