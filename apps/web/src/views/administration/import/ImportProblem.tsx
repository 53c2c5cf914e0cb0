import { Problem } from '../../../api/problem';
import { ProblemLine } from '../../../ui/States';
import { t } from '../../../words/words';
import { NameList } from '../NameList';

/** Why a list was refused. Only the server's own words say which line is wrong. */
export function ImportProblem({ error }: { error: unknown }) {
  const isAboutList = error instanceof Problem && ['invalid', 'exists'].includes(error.code);
  if (!isAboutList) return <ProblemLine error={error} />;
  return (
    <div role="alert">
      <NameList
        title={t('Nothing was imported. Correct the list and try again:')}
        names={error.fields.lines?.split('\n') ?? [error.detail]}
      />
    </div>
  );
}
