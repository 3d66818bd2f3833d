export const whole = (n: number): string => Math.round(n).toLocaleString('en-US');

export const millis = (ms: number): string => ms.toFixed(ms < 10 ? 2 : 1);

export const tell = (line: string): void => void process.stderr.write(`${line}\n`);
