import { render } from 'preact';
import { App } from './app.js';
import { logIn } from './log-in.js';
import { followPlace } from './place.js';
import { followServer } from './server-state.js';

followPlace();
followServer();
void logIn('').then(() => render(<App />, document.getElementById('page') as HTMLElement));
