import { render } from 'preact';
import { App } from './app.js';
import { followPlace } from './place.js';
import { followStore } from './store-state.js';

followPlace();
followStore();
render(<App />, document.getElementById('page') as HTMLElement);
