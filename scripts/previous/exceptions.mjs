// @ts-check
// The tests of the previous release that must fail now. A reason says why no program that worked can break: the test expects a
// wrong result, or depends on something that was never public. A listed test that passes, or does not exist, fails the run.

/**
 * @typedef {object} Exception
 * @property {string} file as the run prints it, between `FAILED` and the colon
 * @property {string} test the rest of that line
 * @property {string} reason
 */

/** @type {readonly Exception[]} */
export const exceptions = []
