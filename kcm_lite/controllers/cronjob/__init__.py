"""The CronJob controller creates Jobs on a repeating schedule.

Start with ``sync``. ``schedule`` finds the runs that are due, and ``jobs`` builds and deletes Jobs.
`kcm_lite.api.cron` parses schedules.
"""
