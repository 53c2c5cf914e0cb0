import { t } from '../words/words';
import { learnHolders } from './holders';
import { explain, isReason, type ReasonId } from './refusal';
import type * as schema from './schema';

/** The server's error document, or one for a failure in the browser. */
export interface ProblemDocument extends Omit<schema.Problem, 'type' | 'code'> {
  code: schema.Reason | 'offline' | 'unreadable' | 'unsent';
}

/** An API error or a network failure. */
export class Problem extends Error {
  readonly code: ProblemDocument['code'];
  readonly status: number;
  /** The server's own explanation, in English. */
  readonly detail: string;
  /** What tells it from other errors of its code. */
  readonly reason: ReasonId | undefined;
  /** The values of its reason. */
  readonly fields: Readonly<Record<string, string>>;
  /** The server's retry delay. */
  readonly retryAfter: number | undefined;
  /** The token of the link through which the user can open what was asked for. */
  readonly link: string | undefined;
  /** The content that stands in an upload's way. */
  readonly etag: string | undefined;
  /** The user no longer reaches a shared folder. */
  readonly isAccessEnded: boolean;

  /** `text` is the localized message. */
  constructor(document: ProblemDocument, text = explain(document)) {
    super(text);
    this.name = 'Problem';
    this.code = document.code;
    this.status = document.status;
    this.detail = document.detail;
    this.fields = document.reason ?? {};
    const { id } = this.fields;
    this.reason = isReason(id) ? id : undefined;
    this.link = document.link;
    this.etag = document.etag;
    this.isAccessEnded = document.is_access_ended ?? false;
    this.retryAfter = document.retry_after_ms;
  }

  /** Whether the error is transient, so that a retry may succeed. */
  get isTransient(): boolean {
    return ['offline', 'busy', 'unavailable'].includes(this.code);
  }
}

/** The error for an unreachable server. */
export function offline(): Problem {
  const detail = t('The server cannot be reached. Check your connection.');
  return new Problem({ title: 'Offline', status: 0, code: 'offline', detail });
}

/** Parses an error response, which may be a proxy's own error page. */
export async function parseProblem(status: number, text: string): Promise<Problem> {
  try {
    const document = JSON.parse(text) as Partial<ProblemDocument>;
    if (typeof document.code === 'string') {
      await learnHolders([document]);
      return new Problem({ title: 'Refused', detail: '', ...document, code: document.code, status });
    }
  } catch {
    // Not JSON.
  }
  const code = status === 429 || status >= 502 ? 'unavailable' : 'internal';
  const detail = t('The server returned an error ({status}).', { status });
  return new Problem({ title: 'Refused', status, code, detail }, detail);
}

/** Converts any thrown value to a `Problem`. */
export function toProblem(error: unknown): Problem {
  if (error instanceof Problem) return error;
  const text = error instanceof Error ? error.message : String(error);
  // A proxy or a captive portal may answer with its own page in place of JSON.
  const detail =
    error instanceof SyntaxError ? t('The server sent an unexpected response. Reload the page.') : text;
  return new Problem({ title: 'Error', status: 0, code: 'internal', detail }, detail);
}
