/**
 * Loads an optional dependency. Bundlers do not follow a name in a variable, so it stays out of the bundle of a program that embeds
 * a member.
 * @param feature what needs the package, as the user knows it
 * @param install all packages that the feature needs, if this is not the only one
 * @throws Error that says what to install
 */
export async function loadOptional<T>(name: string, feature: string, install?: readonly string[]): Promise<T> {
  try {
    return await import(/* webpackIgnore: true */ /* @vite-ignore */ name);
  } catch (err) {
    if (!/MODULE_NOT_FOUND$/.test((err as NodeJS.ErrnoException).code ?? '')) throw err;
    const [pack] = /^(@[^/]+\/)?[^/]+/.exec(name) as RegExpExecArray;
    throw new Error(
      `${feature} needs the optional package ${pack}, which is not installed. Install Keel without --omit=optional, or run: npm install ${install?.join(' ') ?? pack}`,
    );
  }
}
