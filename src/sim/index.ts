/** Tests your own code against a simulated cluster: `import { checkUnderFaults } from 'keel/sim'`. See docs/store/simulation.md. */

export type { Fault, FaultKind, ProcessContext, ProcessCoverage, Schedule, Simulation } from './user/api.js';
export { type CheckOptions, type CheckResult, checkUnderFaults, simulate } from './user/check.js';
export { SimulationError } from './user/error.js';
export { schedules } from './user/schedules.js';
