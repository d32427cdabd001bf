/** The types of the two functions that Portolan uses of `semver`, which ships none. */

declare module 'semver' {
  export function satisfies(version: string, range: string): boolean
  export function validRange(range: string): string | null
}
