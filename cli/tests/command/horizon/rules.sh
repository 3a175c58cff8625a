# The commands of rules. One runs at every step of a look-ahead, and Bash starts faster than Python.

# Sets `body`. The request has one line, because Bash sends each line in its own packet.
ask() {
  exec 3<>/dev/tcp/store/80 || exit
  echo "POST $1" >&3
  read -r -N 999 -u 3 response
  body=${response##*$'\n'}
}

show() {
  ask "$1"
  echo "$body"
}

case $1 in
  dump) show /ledger ;;
  dump_with_reports) show /ledger && show /reports ;;
  banner) show /banner ;;
  no_banner) ask /banner && [[ $body == 'all is well' ]] ;;
  exactly_one) ask /ledger && [[ $body == 'charges: 1' ]] ;;
  at_most_one) ask /ledger && [[ $body == 'charges: '[01] ]] ;;
  *) exit 2 ;;
esac
