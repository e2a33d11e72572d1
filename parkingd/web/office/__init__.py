"""The office: the page for attendants, its sign-in and its port."""
