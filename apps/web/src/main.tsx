import { loadTranslations } from './words/words';
import '@fontsource-variable/hanken-grotesk/wght.css';
import './ui/theme.css';
import './ui/progress.css';

// Load the translations first, since all other modules use them.
await loadTranslations();
const { start } = await import('./start');
start();
