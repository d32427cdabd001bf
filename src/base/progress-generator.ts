/** A long computation that yields a progress message between its steps. */
export type ProgressGenerator<Result> = Generator<string, Result>

export function runWithProgress<Result>(
  steps: ProgressGenerator<Result>,
  onProgress?: (message: string) => void,
): Result {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value
    onProgress?.(step.value)
  }
}
