# An MCP server that records a retried payment again. It needs CURRENCY if its argument is `env`.
[ "$1" != env ] || [ "$CURRENCY" = euro-sample ] || exit 1
while read -r line; do
  id=${line#*\"id\":} order=${line#*\"order\":} paid=
  order=${order%%\}*}
  [ -f paid ] && read -r paid <paid
  case $line in
    *notifications/*) continue ;;
    *tools/list*) result='{"tools":[{"name":"pay","inputSchema":{"properties":{"order":{"type":"string"},"cents":{"type":"integer"}},"required":["order"]}},{"name":"list","inputSchema":{}}]}' ;;
    *'"list"'*) result='{"structuredContent":{"orders":['${paid#,}']}}' ;;
    *'"pay"'*)
      printf ',%s' "$order" >>paid
      result='{"structuredContent":{"order":'$order'}}' ;;
    *) result='{}' ;;
  esac
  echo '{"jsonrpc":"2.0","id":'"${id%%,*}"',"result":'"$result}"
done
