// @module-tag extended
import { slowSuite } from './slow-suite.js';

slowSuite(false);
