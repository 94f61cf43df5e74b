// Decides for every view whether its figures are current. While they are old, style.css takes all colour from the view,
// and marks each of its tiles and sections; so no view needs code for that.

// view: a view that has `isLocal` shows the monitor's own data, which stay current while the cluster does not answer.
export function markFreshness(root, view, { monitorAnswers, clusterAnswers }) {
  root.classList.toggle("old", !monitorAnswers || !(clusterAnswers || view.isLocal));
}
