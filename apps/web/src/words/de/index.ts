import administration from './administration';
import account from './account';
import desktop from './desktop';
import files from './files';
import inbox from './inbox';
import organisation from './organisation';
import phone from './phone';
import preview from './preview';
import history from './history';
import refusals from './refusals';
import rewind from './rewind';
import search from './search';
import sharing from './sharing';
import shell from './shell';
import together from './together';

/** All UI strings with their German translations, in one list per area. */
export default {
  ...shell,
  ...files,
  ...phone,
  ...search,
  ...sharing,
  ...preview,
  ...together,
  ...history,
  ...rewind,
  ...account,
  ...desktop,
  ...administration,
  ...organisation,
  ...inbox,
  ...refusals,
};
