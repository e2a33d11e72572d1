"""The child process that reads a spreadsheet as a person sees it. It begins in `reader`."""
