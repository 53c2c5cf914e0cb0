"""S3 clients at work while servers are killed."""

import hashlib
import itertools
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from harness import eventually
from harness.network import free_port
from harness.s3 import Gateway, all_keys, announced_gateway, create_key, new_bucket, read
from harness.s3_storm import Storm


def content(number):
    """Distinct content for each number, from 32 bytes to 512 KiB."""
    return hashlib.sha256(b"%d" % number).digest() * (1 << number % 15)


@pytest.mark.slow
def test_acknowledged_objects_survive_a_kill(cluster):
    cluster.up("--s3", "127.0.0.1:0")
    gateway = announced_gateway(cluster, cluster.user("ann"))
    s3, numbers, acknowledged = gateway.client(), itertools.count(), []
    bucket = new_bucket(s3)

    def write_until_failure():
        for number in numbers:
            s3.put_object(Bucket=bucket, Key=str(number), Body=content(number))
            acknowledged.append(number)

    with ThreadPoolExecutor(8) as pool:
        writers = [pool.submit(write_until_failure) for _ in range(8)]
        try:
            eventually(lambda: len(acknowledged) >= 500 or any(writer.done() for writer in writers))
        finally:
            code = cluster.stop(signal.SIGKILL)
    assert code == 137, "kill -9 while objects are stored"
    assert all(isinstance(writer.exception(), BotoCoreError | ClientError) for writer in writers)
    assert len(acknowledged) >= 500, "500 were acknowledged"
    assert cluster.serve("[s3]", f'listen = "{gateway.host}"'), "it starts again"
    assert all(read(s3, bucket, str(number)) == content(number) for number in acknowledged), "each of them is there"
    assert set(all_keys(s3, bucket)) >= {str(number) for number in acknowledged}


@pytest.mark.acceptance
def test_one_retry_is_enough_while_nodes_are_killed(cluster, sandbox):
    """64 clients use three gateways while a storage node, the metadata leader and a gateway are killed."""
    nodes = cluster.up_nodes("--nodes", 5, "--zones", 3, "--profile", "2+1")
    assert nodes, "five nodes start"
    addresses = []
    for node in (3, 4, 5):
        addresses.append(f"127.0.0.1:{free_port()}")
        listen = rf'\1listen = "{addresses[-1]}"'
        config, count = re.subn(r"(?ms)(^\[s3\].*?^)listen = [^\n]*", listen, nodes.config(node).read_text(), count=1)
        nodes.config(node).write_text(config)
        nodes.stop(node)
        nodes.start(node)
        assert count == 1, f"node {node} becomes a gateway"
    assert cluster.wait_until_healed(60), "the cluster is healthy"
    key = create_key(cluster.user("ann"))

    storm = Storm(sandbox, [Gateway(f"http://{address}", key) for address in addresses], clients=64)
    # The pauses let the load run, first on the whole cluster and then without each node.
    time.sleep(5)
    for victim in (4, "leader", 5):
        node = nodes.leader() if victim == "leader" else victim
        nodes.kill(node)
        time.sleep(8)
        nodes.start(node)
        assert cluster.wait_until_healed(), f"the cluster is healthy again after kill -9 of node {node} ({victim})"
    assert storm.is_running, "the clients still work"
    storm.stop()
    assert cluster.wait_until_healed(), "the cluster is healthy at the end"
    unsure = sum(len(possible) > 1 for possible in storm.known.values())
    print(f"requests by number of attempts: {sorted(storm.attempts.items())}; keys in an unknown state: {unsure}")
    assert storm.problems() == [], "nothing acknowledged is lost or wrong"
    assert max(storm.attempts) <= 2, "one retry was enough"
