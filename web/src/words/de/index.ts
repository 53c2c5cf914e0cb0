import administration from './administration';
import account from './account';
import files from './files';
import look from './look';
import past from './past';
import refusals from './refusals';
import search from './search';
import sharing from './sharing';
import shell from './shell';

/** All UI strings with their German translations, in one list per area. */
export default {
  ...shell,
  ...files,
  ...search,
  ...sharing,
  ...look,
  ...past,
  ...account,
  ...administration,
  ...refusals,
};
