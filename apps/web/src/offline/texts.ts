/** The translations that the page stores for the service worker. `{who}` stands for a person. */
export type NotificationTexts = Record<'shared' | 'changed' | 'mentioned' | 'someone' | 'unnamed', string>;
