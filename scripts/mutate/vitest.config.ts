import { mergeConfig } from 'vitest/config';
import config from '../../vitest.config.js';

/** Only the quick tests run: the others are too slow to repeat for each mutant, or start the build, which has no mutants. */
export default mergeConfig(config, { test: { tagsFilter: ['!extended'] } });
