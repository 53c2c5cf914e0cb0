import type { Overview } from '../../api/schema';

/** A timestamped cluster sample. */
export interface Sample {
  overview: Overview;
  time: number;
}

/** Bytes per second from and to clients. */
export interface Traffic {
  received: number;
  sent: number;
}

/** Each node's traffic between two samples. A restarted node's counters begin at zero. */
export function trafficBetween(before: Sample, now: Sample): Map<string, Traffic> {
  const seconds = (now.time - before.time) / 1000;
  const known = new Map(before.overview.nodes.map((node) => [node.id, node]));
  const traffic = new Map<string, Traffic>();
  for (const { id, received, sent } of now.overview.nodes) {
    const last = known.get(id);
    if (last === undefined || seconds <= 0 || received < last.received || sent < last.sent) continue;
    traffic.set(id, {
      received: (received - last.received) / seconds,
      sent: (sent - last.sent) / seconds,
    });
  }
  return traffic;
}

/** Each node's traffic over consecutive samples, oldest first. */
export function trafficHistory(samples: Sample[]): Map<string, Traffic[]> {
  const history = new Map<string, Traffic[]>();
  samples.forEach((now, index) => {
    const before = samples[index - 1];
    for (const [id, traffic] of before ? trafficBetween(before, now) : []) {
      history.set(id, [...(history.get(id) ?? []), traffic]);
    }
  });
  return history;
}
