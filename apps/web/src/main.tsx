import { showFirstScreen } from './state/first-screen';
import { fetchLastSeen } from './state/last-seen';
import { loadPrivateStorage } from './state/private-storage';
import { loadTranslations } from './words/words';
import '@fontsource-variable/hanken-grotesk/wght.css';
import './ui/theme.css';
import './ui/progress.css';

const root = document.getElementById('root');
if (root === null) throw new Error('index.html has no root');
await loadPrivateStorage();
await showFirstScreen(root);
const lastSeen = fetchLastSeen();
// Load the translations first, since all other modules use them.
await loadTranslations();
const { start } = await import('./start');
start(root, await lastSeen());
