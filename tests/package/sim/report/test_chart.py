"""The terminal's plot of available pods."""

from kcm_lite.api.apps import Deployment
from kcm_lite.sim.report.chart import chart
from kcm_lite.sim.report.deployments import Course, Point


def test_the_minimum_is_drawn_in_its_own_row_where_no_pods_cover_it():
    available = {0: 4, 10: 1, 20: 3, 30: 4}
    course = Course(Deployment(), created=0, changed=5)
    course.points = [Point(t, 4, 3, 5, 4, 0, count) for t, count in available.items()]
    heading, *rows, crosses, _ = chart(course, 40, columns=40, blocks=False)
    assert heading.strip() == "available pods, - 3 required, x below the minimum"
    assert ["-" in row for row in rows] == [False, True, False, False]
    assert rows[1].split()[0] == "3"
    dashes = [column for column, cell in enumerate(rows[1]) if cell == "-"]
    assert dashes == [column for column, cell in enumerate(crosses) if cell == "x"]
