/** The translations that the page stores for the service worker. `{who}` stands for a person, `{count}` for a number. */
export type NotificationTexts = Record<
  'shared' | 'changed' | 'mentioned' | 'someone' | 'unnamed' | 'alarm' | 'alarmTitle' | 'unknown',
  string
>;
