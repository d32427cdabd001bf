/** Looks up the choices of an item in the JSON of a review. */

/** The id that allows the internet on the item's port, in place of the recorded addresses. */
export const internetIdOf = ({ id, choices }): string | undefined =>
  choices.find((choice) => choice.id !== id && choice.effect.kind === 'allow-internet')?.id

/** The decisions that the item's own id takes. */
export const verbsOf = ({ id, choices }): string[] =>
  choices.flatMap((choice) => (choice.id === id && choice.verb !== 'ask' ? choice.verb : []))
