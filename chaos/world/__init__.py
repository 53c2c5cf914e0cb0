"""A cluster on one machine, with a network, disks and clocks that can be broken."""
