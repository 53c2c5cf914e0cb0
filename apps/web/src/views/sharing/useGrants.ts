import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import type { Problem } from '../../api/problem';
import type * as schema from '../../api/schema';

/** A `null` role revokes access. */
export type RoleChange = Required<schema.RoleChange>;

/** What applies to all the changes of a request. */
export type Terms = Pick<schema.LinkParameters, 'allow_unconfirmed' | 'message' | 'only_new'> &
  Pick<schema.AccessChanges, 'with_history'>;

export interface Refused extends RoleChange {
  problem: Problem;
  /** A second attempt carries the same message. */
  terms: Terms;
}

/** Applies changes and returns each one's error, if any. Throws if none could be submitted. */
export type SendChanges = (changes: readonly RoleChange[], terms: Terms) => Promise<(Problem | undefined)[]>;

export type Grants = ReturnType<typeof useGrants>;

/** The second step that can overcome a refusal. */
export function remedyFor({ who, problem }: Refused): 'invite' | 'confirm' | 'change' | undefined {
  if (problem.code === 'exists') return 'change';
  if (problem.code === 'unconfirmed') return 'confirm';
  return problem.code === 'not_found' && who.includes('@') && !who.includes('/') ? 'invite' : undefined;
}

/** Changes who has access, and keeps the refusals that the user has yet to deal with. */
export function useGrants(send: SendChanges) {
  const [refused, setRefused] = useState<Refused[]>([]);
  const mutation = useMutation({
    mutationFn: async (asked: { changes: readonly RoleChange[]; terms: Terms }) => {
      const problems = await send(asked.changes, asked.terms);
      return asked.changes.flatMap((change, index): Refused[] => {
        const problem = problems[index];
        return problem === undefined ? [] : [{ ...change, problem, terms: asked.terms }];
      });
    },
  });
  const apply = async (changes: readonly RoleChange[], terms: Terms = {}) => {
    const fresh = await mutation.mutateAsync({ changes, terms });
    const requested = new Set(changes.map(({ who }) => who));
    setRefused((before) => [
      ...before.filter((each) => remedyFor(each) && !requested.has(each.who)),
      ...fresh,
    ]);
    return fresh;
  };
  /** Leaves the refusals as they are, since one of them now shows the invitation. */
  const applyToInvited = async (change: RoleChange, terms: Terms) => {
    const [problem] = await send([change], terms);
    if (problem !== undefined) throw problem;
  };
  const dismiss = (who: string) => setRefused((before) => before.filter((each) => each.who !== who));
  return { refused, apply, applyToInvited, dismiss, isBusy: mutation.isPending, error: mutation.error };
}
