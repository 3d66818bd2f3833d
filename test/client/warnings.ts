import { onTestFinished, vi } from 'vitest';

/** Collects the process warnings of the running test, each as `CODE: message`. */
export function collectWarnings(): string[] {
  const warnings: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((message, options) => {
    warnings.push(`${options?.code}: ${message}`);
  });
  onTestFinished(() => spy.mockRestore());
  return warnings;
}
