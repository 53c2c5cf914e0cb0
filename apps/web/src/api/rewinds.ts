import type { Place } from '../places/place';
import { callApi } from './request';
import type { OpenAlarm, RewindOrder, Rewinds, RewindSummary, StartedRewind } from './schema';

/** Consecutive periods of equal length, in milliseconds. */
export interface Periods {
  from: number;
  period: number;
  count: number;
}

/** The number of changes in each period, in the whole drive or shared folder that holds a folder. */
export async function fetchChangeCounts(
  { ns, path }: Place,
  periods: Periods,
  signal: AbortSignal,
): Promise<number[]> {
  const query = { ns, path, ...periods };
  return (await callApi('get', '/rewinds/chart', { params: { query }, signal })).counts;
}

export function previewRewind(order: RewindOrder, signal: AbortSignal): Promise<RewindSummary> {
  return callApi('post', '/rewinds/preview', { body: order, signal });
}

/** Starts a rewind, which goes on in the background. */
export function startRewind(order: RewindOrder): Promise<StartedRewind> {
  return callApi('post', '/rewinds', { body: order });
}

/** The latest rewinds of the drive that holds a folder, and the protection window. */
export function fetchRewinds({ ns, path }: Place): Promise<Rewinds> {
  return callApi('get', '/rewinds', { params: { query: { ns, path } } });
}

export async function fetchAlarms(): Promise<OpenAlarm[]> {
  return (await callApi('get', '/alarms')).alarms;
}

export function dismissAlarm(device: string): Promise<void> {
  return callApi('delete', '/alarms/{device}', { params: { path: { device } } });
}
