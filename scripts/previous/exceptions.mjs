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
export const exceptions = [
  {
    file: 'new-client/ctl/ctl-doctor.test.ts',
    test: 'etcdctl doctor > a cluster with a learner is healthy, and so is one that was scaled down',
    reason:
      'doctor took a single voter for a scale-down, and so passed the lone survivor of a lost cluster too',
  },
]
