"""A progress bar on standard error."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from rich.console import Console
from rich.progress import BarColumn, DownloadColumn, Progress, TimeRemainingColumn


@contextmanager
def progress_bar(size: int) -> Iterator[Callable[[int], None]]:
    """Yield a function that advances the bar by a number of bytes. The bar is erased at the end."""
    columns = (BarColumn(), DownloadColumn(), TimeRemainingColumn())
    with Progress(*columns, console=Console(stderr=True), transient=True) as progress:
        bar = progress.add_task("import", total=size)
        yield lambda count: progress.advance(bar, count)
