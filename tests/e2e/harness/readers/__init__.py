"""Random people take ordinary steps, and after each one everybody reads all that they can."""
