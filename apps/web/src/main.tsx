import { loadTranslations } from './words/words';
import './ui/theme.css';

// Load the translations first, since all other modules use them.
await loadTranslations();
const { start } = await import('./start');
start();
