import { readWords } from './words/words';
import './ui/theme.css';

// Load the translations first, since all other modules use them.
await readWords();
const { start } = await import('./start');
start();
