/** The API's error codes and their HTTP statuses. */
const STATUS = {
  sign_in_needed: 401,
  wrong_password: 401,
  code_needed: 401,
  denied: 403,
  not_found: 404,
  exists: 409,
  conflict: 409,
  changed: 412,
  invalid: 400,
  no_room: 507,
  unavailable: 503,
} as const;

export type Code = keyof typeof STATUS;

export class Refusal extends Error {
  readonly code: Code;

  constructor(code: Code, detail: string) {
    super(detail);
    this.code = code;
  }

  get document() {
    return {
      type: 'about:blank',
      title: this.code,
      status: STATUS[this.code],
      code: this.code,
      detail: this.message,
    };
  }
}
