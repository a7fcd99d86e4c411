/*! Generated from the directory `viewer` by `npm run build`. Do not edit.

Includes preact 10.29.8

The MIT License (MIT)

Copyright (c) 2015-present Jason Miller

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE.
*/
"use strict";(()=>{var ge,x,ct,vn,z,st,ut,pt,De,pe,ne,mt,Ue,Ve,We,wn,de={},he=[],xn=/acit|ex(?:s|g|n|p|$)|rph|grid|ows|mnc|ntw|ine[ch]|zoo|^ord|itera/i,ye=Array.isArray;function W(t,e){
for(var n in e)t[n]=e[n];return t}function Be(t){t&&t.parentNode&&t.parentNode.removeChild(t)}function Sn(t,e,n){var r,i,o,s={};for(o in e)o=="key"?r=e[o]:o=="r\
ef"?i=e[o]:s[o]=e[o];if(arguments.length>2&&(s.children=arguments.length>3?ge.call(arguments,2):n),typeof t=="function"&&t.defaultProps!=null)for(o in t.defaultProps)
s[o]===void 0&&(s[o]=t.defaultProps[o]);return me(t,s,r,i,null)}function me(t,e,n,r,i){var o={type:t,props:e,key:n,ref:r,__k:null,__:null,__b:0,__e:null,__c:null,
constructor:void 0,__v:i??++ct,__i:-1,__u:0};return i==null&&x.vnode!=null&&x.vnode(o),o}function $(t){return t.children}function fe(t,e){this.props=t,this.context=e}function X(t,e){if(e==null)return t.__?X(t.__,t.__i+1):null;for(var n;e<t.__k.length;e++)
if((n=t.__k[e])!=null&&n.__e!=null)return n.__e;return typeof t.type=="function"?X(t):null}function kn(t){if(t.__P&&t.__d){var e=t.__v,n=e.__e,r=[],i=[],o=W({},
e);o.__v=e.__v+1,x.vnode&&x.vnode(o),Ge(t.__P,o,e,t.__n,t.__P.namespaceURI,32&e.__u?[n]:null,r,n??X(e),!!(32&e.__u),i),o.__v=e.__v,o.__.__k[o.__i]=o,gt(r,o,i),e.
__e=e.__=null,o.__e!=n&&ft(o)}}function ft(t){if((t=t.__)!=null&&t.__c!=null)return t.__e=t.__c.base=null,t.__k.some(function(e){if(e!=null&&e.__e!=null)return t.
__e=t.__c.base=e.__e}),ft(t)}function it(t){(!t.__d&&(t.__d=!0)&&z.push(t)&&!_e.__r++||st!=x.debounceRendering)&&((st=x.debounceRendering)||ut)(_e)}function _e(){
try{for(var t,e=1;z.length;)z.length>e&&z.sort(pt),t=z.shift(),e=z.length,kn(t)}finally{z.length=_e.__r=0}}function dt(t,e,n,r,i,o,s,u,c,l,m){var d,p,f,_,h,g,y=r&&
r.__k||he,v=e.length;for(c=Mn(n,e,y,c,v),d=0;d<v;d++)(f=n.__k[d])!=null&&(p=f.__i!=-1&&y[f.__i]||de,f.__i=d,g=Ge(t,f,p,i,o,s,u,c,l,m),_=f.__e,f.ref&&p.ref!=f.ref&&
(p.ref&&ze(p.ref,null,f),m.push(f.ref,f.__c||_,f)),h==null&&_!=null&&(h=_),4&f.__u?(c=ht(f,c,t),p.__e&&(p.__e=null)):typeof f.type=="function"&&g!==void 0?c=g:_&&
(c=_.nextSibling),f.__u&=-7);return n.__e=h,c}function Mn(t,e,n,r,i){var o,s,u,c,l,m=n.length,d=m,p=0;for(t.__k=new Array(i),o=0;o<i;o++)(s=e[o])!=null&&typeof s!=
"boolean"&&typeof s!="function"?(typeof s=="string"||typeof s=="number"||typeof s=="bigint"||s.constructor==String?s=t.__k[o]=me(null,s,null,null,null):ye(s)?s=
t.__k[o]=me($,{children:s},null,null,null):s.constructor===void 0&&s.__b>0?s=t.__k[o]=me(s.type,s.props,s.key,s.ref?s.ref:null,s.__v):t.__k[o]=s,c=o+p,s.__=t,s.
__b=t.__b+1,u=null,(l=s.__i=En(s,n,c,d))!=-1&&(d--,(u=n[l])&&(u.__u|=2)),u==null||u.__v==null?(l==-1&&(i>m?p--:i<m&&p++),typeof s.type!="function"&&(s.__u|=4)):
l!=c&&(l==c-1?p--:l==c+1?p++:(l>c?p--:p++,s.__u|=4))):t.__k[o]=null;if(d)for(o=0;o<m;o++)(u=n[o])!=null&&(2&u.__u)==0&&(u.__e==r&&(r=X(u)),bt(u,u));return r}function ht(t,e,n){
var r,i;if(typeof t.type=="function"){for(r=t.__k,i=0;r&&i<r.length;i++)r[i]&&(r[i].__=t,e=ht(r[i],e,n));return e}t.__e!=e&&(e&&t.type&&!e.parentNode&&(e=X(t)),
e=n.insertBefore(t.__e,e||null));do e=e&&e.nextSibling;while(e!=null&&e.nodeType==8);return e}function En(t,e,n,r){var i,o,s,u=t.key,c=t.type,l=e[n],m=l!=null&&(2&l.__u)==0;if(l===null&&u==null||m&&u==l.key&&c==l.type)return n;if(r>(m?1:0)){for(i=n-1,o=n+
1;i>=0||o<e.length;)if((l=e[s=i>=0?i--:o++])!=null&&(2&l.__u)==0&&u==l.key&&c==l.type)return s}return-1}function at(t,e,n){e[0]=="-"?t.setProperty(e,n??""):t[e]=
n==null?"":typeof n!="number"||xn.test(e)?n:n+"px"}function ue(t,e,n,r,i){var o,s;e:if(e=="style")if(typeof n=="string")t.style.cssText=n;else{if(typeof r=="str\
ing"&&(t.style.cssText=r=""),r)for(e in r)n&&e in n||at(t.style,e,"");if(n)for(e in n)r&&n[e]==r[e]||at(t.style,e,n[e])}else if(e[0]=="o"&&e[1]=="n")o=e!=(e=e.replace(
mt,"$1")),s=e.toLowerCase(),e=s in t||e=="onFocusOut"||e=="onFocusIn"?s.slice(2):e.slice(2),t.l||(t.l={}),t.l[e+o]=n,n?r?n[ne]=r[ne]:(n[ne]=Ue,t.addEventListener(
e,o?We:Ve,o)):t.removeEventListener(e,o?We:Ve,o);else{if(i=="http://www.w3.org/2000/svg")e=e.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(e!="width"&&
e!="height"&&e!="href"&&e!="list"&&e!="form"&&e!="tabIndex"&&e!="download"&&e!="rowSpan"&&e!="colSpan"&&e!="role"&&e!="popover"&&e in t)try{t[e]=n??"";break e}catch{}
typeof n=="function"||(n==null||n===!1&&e[4]!="-"?t.removeAttribute(e):t.setAttribute(e,e=="popover"&&n==1?"":n))}}function lt(t){return function(e){if(this.l){
var n=this.l[e.type+t];if(e[pe]==null)e[pe]=Ue++;else if(e[pe]<n[ne])return;return n(x.event?x.event(e):e)}}}function Ge(t,e,n,r,i,o,s,u,c,l){var m,d,p,f,_,h,g,
y,v,w,k,b,T,H,D,V,N=e.type;if(e.constructor!==void 0)return null;128&n.__u&&(c=!!(32&n.__u),o=[u=e.__e=n.__e]),(m=x.__b)&&m(e);e:if(typeof N=="function"){d=s.length;
try{if(v=e.props,w=N.prototype&&N.prototype.render,k=(m=N.contextType)&&r[m.__c],b=m?k?k.props.value:m.__:r,n.__c?y=(p=e.__c=n.__c).__=p.__E:(w?e.__c=p=new N(v,
b):(e.__c=p=new fe(v,b),p.constructor=N,p.render=Rn),k&&k.sub(p),p.state||(p.state={}),p.__n=r,f=p.__d=!0,p.__h=[],p._sb=[]),w&&p.__s==null&&(p.__s=p.state),w&&
N.getDerivedStateFromProps!=null&&(p.__s==p.state&&(p.__s=W({},p.__s)),W(p.__s,N.getDerivedStateFromProps(v,p.__s))),_=p.props,h=p.state,p.__v=e,f)w&&N.getDerivedStateFromProps==
null&&p.componentWillMount!=null&&p.componentWillMount(),w&&p.componentDidMount!=null&&p.__h.push(p.componentDidMount);else{if(w&&N.getDerivedStateFromProps==null&&
v!==_&&p.componentWillReceiveProps!=null&&p.componentWillReceiveProps(v,b),e.__v==n.__v||!p.__e&&p.shouldComponentUpdate!=null&&p.shouldComponentUpdate(v,p.__s,
b)===!1){e.__v!=n.__v&&(p.props=v,p.state=p.__s,p.__d=!1),e.__e=n.__e,e.__k=n.__k,e.__k.some(function(G){G&&(G.__=e)}),he.push.apply(p.__h,p._sb),p._sb=[],p.__h.
length&&s.push(p),u=X(n);break e}p.componentWillUpdate!=null&&p.componentWillUpdate(v,p.__s,b),w&&p.componentDidUpdate!=null&&p.__h.push(function(){p.componentDidUpdate(
_,h,g)})}if(p.context=b,p.props=v,p.__P=t,p.__e=!1,T=x.__r,H=0,w)p.state=p.__s,p.__d=!1,T&&T(e),m=p.render(p.props,p.state,p.context),he.push.apply(p.__h,p._sb),
p._sb=[];else do p.__d=!1,T&&T(e),m=p.render(p.props,p.state,p.context),p.state=p.__s;while(p.__d&&++H<25);p.state=p.__s,p.getChildContext!=null&&(r=W(W({},r),p.
getChildContext())),w&&!f&&p.getSnapshotBeforeUpdate!=null&&(g=p.getSnapshotBeforeUpdate(_,h)),D=m!=null&&m.type===$&&m.key==null?yt(m.props.children):m,u=dt(t,
ye(D)?D:[D],e,n,r,i,o,s,u,c,l),p.base=e.__e,e.__u&=-161,p.__h.length&&s.push(p),y&&(p.__E=p.__=null)}catch(G){if(s.length=d,e.__v=null,c||o!=null){if(G.then){for(e.
__u|=c?160:128;u&&u.nodeType==8&&u.nextSibling;)u=u.nextSibling;o!=null&&(o[o.indexOf(u)]=null),e.__e=u}else if(o!=null)for(V=o.length;V--;)Be(o[V])}else e.__e=
n.__e;e.__k==null&&(e.__k=n.__k||[]),G.then||_t(e),x.__e(G,e,n)}}else o==null&&e.__v==n.__v?(e.__k=n.__k,e.__e=n.__e):u=e.__e=$n(n.__e,e,n,r,i,o,s,c,l);return(m=
x.diffed)&&m(e),128&e.__u?void 0:u}function _t(t){t&&(t.__c&&(t.__c.__e=!0),t.__k&&t.__k.some(_t))}function gt(t,e,n){for(var r=0;r<n.length;r++)ze(n[r],n[++r],
n[++r]);x.__c&&x.__c(e,t),t.some(function(i){try{t=i.__h,i.__h=[],t.some(function(o){o.call(i)})}catch(o){x.__e(o,i.__v)}})}function yt(t){return typeof t!="obj\
ect"||t==null||t.__b>0?t:ye(t)?t.map(yt):t.constructor!==void 0?null:W({},t)}function $n(t,e,n,r,i,o,s,u,c){var l,m,d,p,f,_,h,g=n.props||de,y=e.props,v=e.type;if(v==
"svg"?i="http://www.w3.org/2000/svg":v=="math"?i="http://www.w3.org/1998/Math/MathML":i||(i="http://www.w3.org/1999/xhtml"),o!=null){for(l=0;l<o.length;l++)if((f=
o[l])&&"setAttribute"in f==!!v&&(v?f.localName==v:f.nodeType==3)){t=f,o[l]=null;break}}if(t==null){if(v==null)return document.createTextNode(y);t=document.createElementNS(
i,v,y.is&&y),u&&(x.__m&&x.__m(e,o),u=!1),o=null}if(v==null)g===y||u&&t.data==y||(t.data=y);else{if(o=v=="textarea"&&y.defaultValue!=null?null:o&&ge.call(t.childNodes),
!u&&o!=null)for(g={},l=0;l<t.attributes.length;l++)g[(f=t.attributes[l]).name]=f.value;for(l in g)f=g[l],l=="dangerouslySetInnerHTML"?d=f:l=="children"||l in y||
l=="value"&&"defaultValue"in y||l=="checked"&&"defaultChecked"in y||ue(t,l,null,f,i);for(l in y)f=y[l],l=="children"?p=f:l=="dangerouslySetInnerHTML"?m=f:l=="va\
lue"?_=f:l=="checked"?h=f:u&&typeof f!="function"||g[l]===f||ue(t,l,f,g[l],i);if(m)u||d&&(m.__html==d.__html||m.__html==t.innerHTML)||(t.innerHTML=m.__html),e.__k=
[];else if(d&&(t.innerHTML=""),dt(e.type=="template"?t.content:t,ye(p)?p:[p],e,n,r,v=="foreignObject"?"http://www.w3.org/1999/xhtml":i,o,s,o?o[0]:n.__k&&X(n,0),
u,c),o!=null)for(l=o.length;l--;)Be(o[l]);u&&v!="textarea"||(l="value",v=="progress"&&_==null?t.removeAttribute("value"):_!=null&&(_!==t[l]||v=="progress"&&!_||
v=="option"&&_!=g[l])&&ue(t,l,_,g[l],i),l="checked",h!=null&&h!=t[l]&&ue(t,l,h,g[l],i))}return t}function ze(t,e,n){try{if(typeof t=="function"){var r=typeof t.
__u=="function";r&&t.__u(),r&&e==null||(t.__u=t(e))}else t.current=e}catch(i){x.__e(i,n)}}function bt(t,e,n){var r,i;if(x.unmount&&x.unmount(t),(r=t.ref)&&(r.current&&
r.current!=t.__e||ze(r,null,e)),(r=t.__c)!=null){if(r.componentWillUnmount)try{r.componentWillUnmount()}catch(o){x.__e(o,e)}r.base=r.__P=r.__n=null}if(r=t.__k)for(i=
0;i<r.length;i++)r[i]&&bt(r[i],e,n||typeof t.type!="function");n||Be(t.__e),t.__c=t.__=t.__e=void 0}function Rn(t,e,n){return this.constructor(t,n)}function re(t,e,n){
var r,i,o,s;e==document&&(e=document.documentElement),x.__&&x.__(t,e),i=(r=typeof n=="function")?null:n&&n.__k||e.__k,o=[],s=[],Ge(e,t=(!r&&n||e).__k=Sn($,null,
[t]),i||de,de,e.namespaceURI,!r&&n?[n]:i?null:e.firstChild?ge.call(e.childNodes):null,o,!r&&n?n:i?i.__e:e.firstChild,r,s),gt(o,t,s),t.props.children=null}ge=he.slice,x={__e:function(t,e,n,r){for(var i,o,s;e=e.__;)if((i=e.__c)&&!i.__)try{if((o=i.constructor)&&o.getDerivedStateFromError!=null&&(i.setState(o.getDerivedStateFromError(
t)),s=i.__d),i.componentDidCatch!=null&&(i.componentDidCatch(t,r||{}),s=i.__d),s)return i.__E=i}catch(u){t=u}throw t}},ct=0,vn=function(t){return t!=null&&t.constructor===
void 0},fe.prototype.setState=function(t,e){var n;n=this.__s!=null&&this.__s!=this.state?this.__s:this.__s=W({},this.state),typeof t=="function"&&(t=t(W({},n),this.
props)),t&&W(n,t),t!=null&&this.__v&&(e&&this._sb.push(e),it(this))},fe.prototype.forceUpdate=function(t){this.__v&&(this.__e=!0,t&&this.__h.push(t),it(this))},
fe.prototype.render=$,z=[],ut=typeof Promise=="function"?Promise.prototype.then.bind(Promise.resolve()):setTimeout,pt=function(t,e){return t.__v.__b-e.__v.__b},
_e.__r=0,De=Math.random().toString(8),pe="__d"+De,ne="__a"+De,mt=/(PointerCapture)$|Capture$/i,Ue=0,Ve=lt(!1),We=lt(!0),wn=0;var J,E,je,vt,ve=0,Rt=[],R=x,wt=R.__b,xt=R.__r,St=R.diffed,kt=R.__c,Mt=R.unmount,Et=R.__;function oe(t,e){R.__h&&R.__h(E,t,ve||e),ve=0;var n=E.__H||(E.__H={__:[],
__h:[]});return t>=n.__.length&&n.__.push({}),n.__[t]}function S(t){return ve=1,An(Ct,t)}function An(t,e,n){var r=oe(J++,2);if(r.t=t,!r.__c&&(r.__=[n?n(e):Ct(void 0,
e),function(u){var c=r.__N?r.__N[0]:r.__[0],l=r.t(c,u);c!==l&&(r.__N=[l,r.__[1]],r.__c.setState({}))}],r.__c=E,!E.__f)){var i=function(u,c,l){if(!r.__c.__H)return!0;
var m=!1,d=r.__c.props!==u;if(r.__c.__H.__.some(function(f){if(f.__N){m=!0;var _=f.__[0];f.__=f.__N,f.__N=void 0,_!==f.__[0]&&(d=!0)}}),o){var p=o.call(this,u,c,
l);return m?p||d:p}return!m||d};E.__f=!0;var o=E.shouldComponentUpdate,s=E.componentWillUpdate;E.componentWillUpdate=function(u,c,l){if(this.__e){var m=o;o=void 0,
i(u,c,l),o=m}s&&s.call(this,u,c,l)},E.shouldComponentUpdate=i}return r.__N||r.__}function O(t,e){var n=oe(J++,3);!R.__s&&Ke(n.__H,e)&&(n.__=t,n.u=e,E.__H.__h.push(
n))}function se(t,e){var n=oe(J++,4);!R.__s&&Ke(n.__H,e)&&(n.__=t,n.u=e,E.__h.push(n))}function U(t){return ve=5,A(function(){return{current:t}},[])}function A(t,e){var n=oe(J++,7);return Ke(n.__H,e)&&(n.__=t(),n.__H=e,n.__h=t),n.__}function At(t){var e=oe(J++,10),n=S();return e.__=t,E.componentDidCatch||(E.componentDidCatch=function(r,i){e.__&&e.__(r,i),n[1](r)}),[n[0],function(){n[1](void 0)}]}function Cn(){for(var t;t=Rt.shift();){var e=t.__H;if(t.__P&&e)try{e.__h.some(be),e.__h.some(qe),e.__h=[]}catch(n){e.__h=[],R.__e(n,t.__v)}}}R.__b=function(t){E=
null,wt&&wt(t)},R.__=function(t,e){t&&e.__k&&e.__k.__m&&(t.__m=e.__k.__m),Et&&Et(t,e)},R.__r=function(t){xt&&xt(t),J=0;var e=(E=t.__c).__H;e&&(je===E?(e.__h=[],
E.__h=[],e.__.some(function(n){n.__N&&(n.__=n.__N),n.u=n.__N=void 0})):(e.__h.some(be),e.__h.some(qe),e.__h=[],J=0)),je=E},R.diffed=function(t){St&&St(t);var e=t.
__c;e&&e.__H&&(e.__H.__h.length&&(Rt.push(e)!==1&&vt===R.requestAnimationFrame||((vt=R.requestAnimationFrame)||Tn)(Cn)),e.__H.__.some(function(n){n.u&&(n.__H=n.
u,n.u=void 0)})),je=E=null},R.__c=function(t,e){e.some(function(n){try{n.__h.some(be),n.__h=n.__h.filter(function(r){return!r.__||qe(r)})}catch(r){e.some(function(i){
i.__h&&(i.__h=[])}),e=[],R.__e(r,n.__v)}}),kt&&kt(t,e)},R.unmount=function(t){Mt&&Mt(t);var e,n=t.__c;n&&n.__H&&(n.__H.__.some(function(r){try{be(r)}catch(i){e=
i}}),n.__H=void 0,e&&R.__e(e,n.__v))};var $t=typeof requestAnimationFrame=="function";function Tn(t){var e,n=function(){clearTimeout(r),$t&&cancelAnimationFrame(
e),setTimeout(t)},r=setTimeout(n,35);$t&&(e=requestAnimationFrame(n))}function be(t){var e=E,n=t.__c;typeof n=="function"&&(t.__c=void 0,n()),E=e}function qe(t){
var e=E;t.__c=t.__(),E=e}function Ke(t,e){return!t||t.length!==e.length||e.some(function(n,r){return n!==t[r]})}function Ct(t,e){return typeof e=="function"?e(t):
e}function j(t){if(typeof t=="object")return Array.isArray(t)?t:"set"in t?t.set:"map"in t?t.map:void 0}function B(t){return typeof t=="object"&&"map"in t&&!Array.
isArray(t)}function Z(t){return typeof t=="object"&&"set"in t}function we(t,e){return B(t)?t.map[e]?.[1]:j(t)?.[e]}function Y(t){return Array.isArray(t)?t.map(Y):
B(t)?{map:t.map.map(([e,n])=>[e,Y(n)])}:Z(t)?{set:t.set.map(Y)}:t}function Tt(t){return typeof t=="string"&&/^\w*[A-Za-z]\w*$/.test(t)}function ie(t){return Tt(
t)?`.${t}`:`[${P(t,60)}]`}function xe(t,e){return B(t)?ie(t.map[e]?.[0]??e):Z(t)?"{\u2026}":`[${e+1}]`}function L(t,e){return t.length<=e?t:`${t.slice(0,Math.max(
0,e-1)).replace(/[\ud800-\udbff]$/,"")}\u2026`}function M(t){let e=n=>`\\u${n.charCodeAt(0).toString(16).padStart(4,"0")}`;return t.replace(/(?![\n\t])[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufffe\uffff]/gu,
e)}function P(t,e=1/0){let n="",r=(s,u,c,l,m)=>{n+=s;for(let[d,p]of u.entries()){if(n.length>e)return;d>0&&(n+=c),m(p)}n+=l},i=s=>{typeof s=="boolean"?n+=s?"TRU\
E":"FALSE":typeof s=="number"?n+=String(s):typeof s=="string"?n+=M(JSON.stringify(L(s,e))):Array.isArray(s)?r("<<",s,", ",">>",i):"set"in s?r("{",s.set,", ","}",
i):"map"in s?o(s.map):n+=M(L("model"in s?s.model:s.text,e))},o=s=>{s.length===0?n+="<<>>":s.slice(0,e).every(([u])=>Tt(u))?r("[",s,", ","]",([u,c])=>{n+=`${u} |\
-> `,i(c)}):r("(",s," @@ ",")",([u,c])=>{i(u),n+=" :> ",i(c)})};return i(t),L(n,e)}var ke=class{constructor(e,n){this.steps=n;this.state=e.map(({initial:r})=>r===void 0?void 0:Y(r))}steps;state;log=[];starts=[];seek(e){for(this.starts.length>e+
1&&(this.undo(this.starts[e+1]??0),this.starts.length=e+1);this.starts.length<=e;){let n=this.steps[this.starts.length]?.changes??[];this.starts.push(this.log.length);
for(let r of n)this.apply(r)}}edits(e){return this.seek(e-1),this.starts.push(this.log.length),this.applyAll(this.steps[e]?.changes??[])}preview(e,n,r){this.seek(
e);let i=this.log.length,o=r(this.applyAll(n));return this.undo(i),o}marks(){let e=()=>({children:new Map,removed:[]}),n=e(),r=this.starts.at(-1)??0;for(let[i,o]of(this.
steps[this.starts.length-1]?.changes??[]).entries()){let s=n;for(let f of[o[0],...o[1]]){let _=s.children.get(f)??e();s.children.set(f,_),s=_}let u=this.log[r+i]?.
removed??[];if(o.length===3){s.action||Object.assign(s,{action:"replace",before:u[0]});continue}let[,,c,l,m]=o,d=[...s.children].filter(([f])=>f<c||f>=c+l),p=m.
length-l;s.children=new Map(d.map(([f,_])=>[f<c?f:f+p,_]));for(let f of m.keys())s.children.set(c+f,{...e(),action:"insert"});for(let f of u)f!==void 0&&s.removed.
push(f)}return n}applyAll(e){return e.flatMap(n=>{let r=n[0],i=this.state[r],o="";for(let c of n[1])o+=xe(i,c),i=we(i,c);let s=this.apply(n);if(n.length===3)return[
{variable:r,path:o,action:"replace",before:i,after:n[2]}];let u=(c,l)=>B(i)?[o+ie(c[0]),c[1]]:[Z(i)?o:`${o}[${n[2]+l+1}]`,c];return[...s.map(u).map(([c,l])=>({variable:r,
path:c,action:"remove",before:l})),...n[4].map(u).map(([c,l])=>({variable:r,path:c,action:"insert",after:l}))]})}apply(e){let n=this.state,r=e[0];for(let o of e[1]){
let s=n[r];[n,r]=B(s)?[s.map[o]??[],1]:[j(s)??[],o]}let i=e.length===3?Xe(n,r,1,[Y(e[2])]):Xe(j(n[r])??[],e[2],e[3],e[4].map(Y));return this.log.push(i),i.removed}undo(e){
for(let{array:n,at:r,inserted:i,removed:o}of this.log.splice(e).reverse())Xe(n,r,i,o)}},Se=1e4;function Xe(t,e,n,r){let i=t.splice(e,n,...r.slice(0,Se));for(let o=Se;o<
r.length;o+=Se)t.splice(e+o,0,...r.slice(o,o+Se));return{array:t,at:e,inserted:r.length,removed:i}}var Me=class{constructor(e){this.document=e;this.files=(e.sources??[]).map(({text:n})=>n.split(/\r?\n/))}document;files;comments=new Map;span(e){return e===void 0?
void 0:this.document.spans?.[e]}name(e){return this.document.sources?.[e]?.name??""}lines(e){return this.files[e]??[]}body(e){return this.span(e.label===void 0?
void 0:this.document.labels?.[e.label]?.span)}caption(e){let n=this.body(e),r=e.branches?.find(({text:i,span:o})=>i.startsWith("either")&&ae(n,this.span(o)))?.span;
if(r!==void 0)return this.comments.has(r)||this.comments.set(r,this.openingComment(r)),this.comments.get(r)}openingComment(e){let[n,r]=this.span(e)??[0,0],i=this.
lines(n),o=c=>/^\s*\\\*+\s*(.*)$/.exec(i[c-1]??"")?.[1],s=/^\s*(\}\s*)?(either|or)?\s*\{?\s*$/.test(i[r-1]??"")?r+1:r;for(;o(s-1)!==void 0;)s-=1;let u=[];for(let c=s;o(
c)!==void 0;c+=1)u.push(o(c));return u.join(" ").split(/\.(?:\s|$)/)[0]||void 0}};function ae(t,e){return!!t&&!!e&&t[0]===e[0]&&t[1]<=e[1]&&e[3]<=t[3]}var ee=class{constructor(e){this.document=e;if(e.format!=="mpcal-run"||e.version!==1)throw new Error(`expected version 1 of the format mpcal-run, found version ${e.
version} of ${e.format}`);this.steps=e.steps??[],this.lanes=e.lanes??[],this.variables=e.variables??[],this.messages=e.messages??[],this.faults=e.faults??[],this.
outcome=e.outcome,this.sources=new Me(e),this.finalStep=Math.min(this.outcome.step??1/0,this.steps.length-1);for(let n of this.messages)Lt(this.messagesByStep,[
n.sent,n.received,n.lost],n),n.channel&&this.channels.add(n.channel.split(/[[.]/,1)[0]??"");for(let n of this.faults)Lt(this.faultsByStep,[n.start,n.end],n)}document;steps;lanes;variables;messages;faults;outcome;sources;finalStep;channels=new Set;messagesByStep=new Map;faultsByStep=new Map;get hasFailed(){
return!["ok","incomplete"].includes(this.outcome.kind)}cursor(){return new ke(this.variables,this.steps)}step(e){return this.steps[e]??{}}laneName(e){return e===
void 0?void 0:this.lanes[e]?.name}stepName(e){return(e.label===void 0?void 0:this.document.labels?.[e.label]?.name)??e.text?.split(`
`,1)[0]??(e.kind==="initial"?"Initial state":"Step")}messagesAt(e){return this.messagesByStep.get(e)??[]}faultsAt(e){return this.faultsByStep.get(e)??[]}repeats(e){
let{cycle:n}=this.outcome;return n!==void 0&&e>=Math.min(n+1,this.steps.length-1)}cycleText(){let{cycle:e}=this.outcome,n=this.steps.length;return e===void 0?void 0:
e+1>=n?`The run stays in the state of step ${n} forever.`:`${e+2===n?`Step ${n} repeats`:`Steps ${e+2} to ${n} repeat`} forever: step ${n} returns to the state \
of step ${e+1}.`}};function Lt(t,e,n){for(let r of e){if(r===void 0)continue;let i=t.get(r);i?i.at(-1)!==n&&i.push(n):t.set(r,[n])}}var Ee="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace";function $e({columns:t,run:e},n){let r=e.messages.length>0?210:130;return Math.floor(Math.max(84,Math.min(r,n/Math.max(1,t.length))))}var te=class{constructor(e,n,r,i){
this.view=e;this.first=n;this.end=r;this.laneWidth=i;this.width=e.columns.length*i,this.height=(r-n)*46}view;first;end;laneWidth;width;height;get steps(){return this.
view.rows.slice(this.first,this.end)}x(e){let n=this.view.column(e);return n===void 0?void 0:(n+.5)*this.laneWidth}y(e){return(this.view.row(e)-this.first+.5)*46}overlaps(e,n){
return this.view.row(n)>=this.first-1&&this.view.row(e)<=this.end}clamp(e){return Math.max(-46,Math.min(this.height+46,e))}};var Ln=0;function a(t,e,n,r,i,o){e||(e={});var s,u,c=e;if("ref"in c)for(u in c={},e)u=="ref"?s=e[u]:c[u]=e[u];var l={type:t,props:c,key:n,ref:s,__k:null,__:null,__b:0,__e:null,
__c:null,constructor:void 0,__v:--Ln,__i:-1,__u:0,__source:i,__self:o};if(typeof t=="function"&&(s=t.defaultProps))for(u in s)c[u]===void 0&&(c[u]=s[u]);return x.
vnode&&x.vnode(l),l}var Pn=200;function Pt({frame:t,palette:e}){let{faults:n,steps:r}=t.view.run,i=n.filter(({start:o,end:s=r.length})=>t.overlaps(o,s));return a($,{children:i.slice(
-Pn).map(o=>a(Fn,{fault:o,frame:t,palette:e}))})}function Fn({fault:t,frame:e,palette:n}){let{kind:r,text:i,start:o,end:s=e.view.run.steps.length}=t,c=(t.lanes?.
length?t.lanes:e.view.columns).flatMap(h=>e.x(h)??[]),l=e.clamp(e.y(o)-46*.3),m=e.clamp(e.y(s)+46*.3)-l,d=r==="crash"?n.danger:n.warning,p=r==="partition"?e.laneWidth/
2:14,f=r==="partition"?c.flatMap(h=>[h-p,h+p]):[],_=f.filter(h=>h>0&&h<e.width&&f.indexOf(h)===f.lastIndexOf(h));return a("g",{class:`fault ${["crash","partitio\
n"].includes(r)?r:"other"}`,fill:d,children:[a("title",{children:M(i)}),c.map(h=>a("rect",{x:h-p,y:l,width:2*p,height:m,rx:r==="partition"?0:5,"fill-opacity":.16})),
_.map(h=>a("path",{d:`M${h} ${l}v${m}`,stroke:d,"stroke-width":2,"stroke-dasharray":"7 4"})),r==="crash"&&e.overlaps(o,o)&&c.map(h=>a(Je,{x:h,y:e.y(o),colour:d}))]})}
function Je({x:t,y:e,colour:n}){return a("path",{d:`M${t+4} ${e-12}l-12 14h7l-3 10l12 -14h-7z`,fill:n})}var Nn=60,Hn=32,Ye=8,In=24;function Ft(t){let{view:e}=t,n=[],r=new Set(t.steps.flatMap(o=>e.run.messagesAt(o).slice(0,Hn))),i=r.size+Nn;for(let o of e.run.messages){
let{sent:s,received:u=o.lost}=o;if(r.size>=i)break;s===void 0||u===void 0||!t.overlaps(s,u)||e.showsStep(s)&&e.showsStep(u)&&r.add(o)}for(let o of r){let s=On(t,
o);s&&n.push(s)}return Vn(t,n),n}function On(t,e){let{sent:n,received:r,lost:i}=e,o=r!==void 0?"received":i!==void 0?"lost":"pending",s=r??i,[u,c]=[n===void 0?void 0:
t.x(e.from),t.x(e.to)],l=t.laneWidth*.42,m=_=>_>t.width/2?-1:1;if(u===void 0||n===void 0){if(c===void 0||s===void 0)return;let _={x:c,y:t.y(s)},h={x:c+m(c)*l,y:_.
y-46/2};return{message:e,fate:o,from:h,to:Re(h,_,Ye)}}let d={x:u,y:t.y(n)};if(c===void 0||s===void 0||s===n){let _=c!==void 0&&c!==u;if(_&&o==="received")return{
message:e,fate:o,from:d,to:Re(d,{x:c,y:d.y},2)};let h=_?c-Math.sign(c-u)*16:u+m(u)*l;return{message:e,fate:o,from:d,to:{x:h,y:d.y+46*.42}}}let p={x:c,y:t.y(s)};
if(c!==u)return{message:e,fate:o,...Dn(t,d,Re(d,p,o==="lost"?18:Ye))};[d.y,p.y]=[t.clamp(d.y),t.clamp(p.y)];let f={x:c-m(c)*l*1.5,y:(d.y+p.y)/2};return{message:e,
fate:o,from:d,bend:f,to:Re(f,p,Ye)}}function Re(t,e,n){let r=n/Math.hypot(e.x-t.x,e.y-t.y);return{x:e.x-(e.x-t.x)*r,y:e.y-(e.y-t.y)*r}}function Dn(t,e,n){let r=i=>({
x:e.x+(n.x-e.x)*(i-e.y)/(n.y-e.y),y:i});return e.y===n.y?{from:e,to:n}:{from:r(t.clamp(e.y)),to:r(t.clamp(n.y))}}function Vn(t,e){let n=new Map;for(let r of e){
let{message:i,from:o,to:s}=r,u=t.x(i.from)===void 0||i.received!==void 0&&t.x(i.to)!==void 0,c=u?i.received??i.lost:i.sent,l=t.x(u?i.to:i.from);if(c===void 0||l===
void 0||!t.view.showsStep(c)||!t.overlaps(c,c))continue;let m=r.bend?l>t.width/2?-1:1:Math.sign((u?o.x:s.x)-l)||1,d=`${c} ${m} ${String(u)}`,p={x:l+m*In,y:t.y(c)+
4},f=n.get(d)??{arrow:r,at:p,side:m,labels:new Set};n.set(d,f),f.labels.add(i.label)}for(let[r,{arrow:i,at:o,side:s,labels:u}]of n){let c=u.size>1?` +${u.size-1}`:
"",l=Math.floor((s>0?t.width-o.x:o.x)/6.7)-c.length,m=L(M(i.message.label),Math.min(l,60))+c,p=r.endsWith("false")&&n.has(r.replace("false","true"))?o.y+14:r.endsWith(
"false")?o.y-6:o.y;i.label={x:o.x,y:p,text:m,anchor:s>0?"start":"end"}}}function Nt({frame:t,palette:e,selected:n}){let r=Ft(t),i=({message:s})=>n!==void 0&&[s.sent,s.received,s.lost].includes(n),o=({fate:s,message:u})=>s==="lost"?e.
danger:e.series(u.from);return a($,{children:[r.map(s=>a(Ze,{arrow:s,colour:o(s),width:i(s)?2.6:1.3})),r.map(({label:s,fate:u})=>s&&a("text",{x:s.x,y:s.y,"text-\
anchor":s.anchor,fill:{received:e.text,lost:e.danger,pending:e.muted}[u],stroke:e.background,"stroke-width":3,"stroke-linejoin":"round","paint-order":"stroke",children:s.
text}))]})}var Wn={received:"M0 0L-9 -4L-9 4Z",lost:"M-5 -5L5 5M-5 5L5 -5",pending:"M0 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0 -7 0"};function Ze({arrow:t,colour:e,width:n}){
let{from:r,to:i,bend:o,fate:s,message:u}=t,c=o??r,l=Math.round(Math.atan2(i.y-c.y,i.x-c.x)*180/Math.PI),[m,d,p]=[r,c,i].map(({x:f,y:_})=>`${f.toFixed(1)} ${_.toFixed(
1)}`);return a("g",{class:`message ${s}`,stroke:e,"stroke-width":n,fill:"none",children:[a("title",{children:M(u.label)}),a("path",{d:`M${m}${o?`Q${d} `:"L"}${p}`,
"stroke-dasharray":s==="received"?void 0:"4 4"}),a("path",{d:Wn[s],transform:`translate(${p}) rotate(${s==="lost"?0:l})`,fill:s==="received"?e:void 0,"stroke-wi\
dth":s==="lost"?2.2:void 0})]})}function Ce({frame:t,palette:e,selected:n}){let{run:r,columns:i}=t.view,o=s=>{let{lane:u,kind:c}=r.step(s),[l,m]=[t.x(u),t.y(s)],d=r.faultsAt(s).some(h=>h.kind===
"crash"&&h.start===s);if(l===void 0||d)return null;let p=c==="failed"||c==="rejected",f=p?e.danger:c==="unchecked"?e.muted:e.series(u);return a("g",{stroke:f,"s\
troke-width":1.5,children:[a("circle",{cx:l,cy:m,r:p?9:s===n?7:5,fill:c!==void 0&&!p?e.background:f}),p&&a("path",{d:`M${l-4} ${m-4}l8 8m0 -8l-8 8`,stroke:e.background,
"stroke-width":2})]})};return a("g",{"font-family":Ee,"font-size":11,children:[i.map(s=>a("path",{d:`M${t.x(s)??0} 0v${t.height}`,stroke:e.series(s),"stroke-opa\
city":.35,"stroke-width":2})),a(Pt,{frame:t,palette:e}),a(Nt,{frame:t,palette:e,selected:n}),t.steps.map(o)]})}function Ht({run:t,palette:e}){let n=A(()=>{let{messages:i,faults:o}=t,s=(l,m)=>a(Ze,{arrow:{fate:l,message:{label:""},from:{x:0,y:12},to:{x:24,y:12}},colour:m,
width:1.3}),u=a("rect",{x:8,y:3,width:18,height:18,fill:e.warning,"fill-opacity":.3});return[[i.some(({received:l})=>l!==void 0),s("received",e.text),"message, \
from send to receive"],[i.some(({received:l,lost:m})=>(l??m)===void 0),s("pending",e.text),"not received"],[i.some(({lost:l})=>l!==void 0),s("lost",e.danger),"l\
ost"],[o.some(({kind:l})=>l==="crash"),a(Je,{x:20,y:12,colour:e.danger}),"crash"],[o.some(({kind:l})=>l!=="crash"),u,"partition or other fault"]].filter(([l])=>l)},
[t,e]),r=t.cycleText();return a("p",{class:"legend",children:[r&&a("span",{class:"cycle",children:["\u21BB ",r]}),n.map(([,i,o])=>a("span",{children:[a("svg",{width:34,
height:24,"aria-hidden":"true",children:i}),o]})),a("span",{children:"Time runs downwards. Select a step to see its source and state."})]})}var Un=8e6,It=6,Qe=34;function Ot(t,e,n){let[r,i]=S(0),[[o,s],u]=S([0,0]),c=e*46,l=Math.min(c,Un),m=c>l?(c-s)/(l-s):1;se(()=>{let h=t.current;if(!h)return;let g=()=>u(
[h.clientWidth,Math.max(46,h.clientHeight-Qe)]),y=()=>i(h.scrollTop),v=new ResizeObserver(g);return v.observe(h),h.addEventListener("scroll",y),g(),()=>{v.disconnect(),
h.removeEventListener("scroll",y)}},[t]),se(()=>{let h=t.current;if(!h||s===0)return;let[g,y]=[h.scrollTop*m,n*46],v=Math.min(y,Math.max(g,y+46-s)),w=Math.abs(v-
g)>92?y-s/2:v;v!==g&&(h.scrollTop=w/m),i(h.scrollTop)},[t,n,e,m,s]);let d=Math.max(0,Math.min(r,l-s)),p=d*m,f=Math.max(0,Math.floor(p/46)-It),_=Math.min(e,Math.
ceil((p+s)/46)+It);return{first:f,end:_,top:d-p+f*46,height:l,viewportWidth:o}}function Te({summary:t,colour:e}){let{process:n,name:r,caption:i,tags:o,effects:s}=t;return a("span",{class:"step-text",children:[a("span",{class:"headline",children:[
o.map(u=>a($,{children:[a("span",{class:"tag","data-tag":u,children:u})," "]})),a("b",{style:{color:e},children:n??r})," ",n!==void 0&&r," ",i&&a("span",{class:"\
caption",children:i})]})," ",a("code",{class:"effects",title:s.join(`
`),children:s.join(", ")})]})}function Dt({view:t,summaries:e,step:n,matches:r,palette:i,select:o}){let{run:s,rows:u,columns:c}=t,l=U(null),{first:m,end:d,top:p,height:f,viewportWidth:_}=Ot(
l,u.length,Math.floor(t.row(n))),h=A(()=>new Set(r),[r]),g=new te(t,m,d,$e(t,_*.46)),y=Math.max(_-g.width,Math.min(380,_*.6)),v=`${y+g.width}px`,w=s.lanes.length===
0,k=b=>{let{lane:T,label:H,kind:D,time:V}=s.step(b),N=i.series(w?H:T),G=["row",h.has(b)&&"match",s.repeats(b)&&"repeats",D==="unchecked"&&"unchecked"];return a(
"div",{id:`step-${b+1}`,role:"option","aria-selected":b===n,"aria-posinset":t.row(b)+1,"aria-setsize":u.length,class:G.filter(Boolean).join(" "),style:{height:`${46}\
px`},onClick:()=>o(b),children:a("div",{class:"description",style:{width:`${y}px`},children:[a("span",{class:"number",style:{minWidth:`${String(s.steps.length).
length+1}ch`},children:b+1})," ",w&&a("span",{class:"milestone",style:{color:N}}),a(Te,{summary:e.of(b),colour:N}),V!==void 0&&a("span",{class:"time",children:[
V.toFixed(3)," s"]})]})},b)};return a("section",{class:"diagram","aria-label":w?"Timeline":"Sequence diagram",children:[a("div",{class:"scroller",ref:l,children:[
a("div",{class:"heading",style:{width:v,height:`${Qe}px`},children:[a("div",{class:"description",style:{width:`${y}px`},children:[w?"Actions":"Steps"," and what\
 they change"]}),c.map(b=>a("div",{class:"lane",title:s.laneName(b),style:{width:`${g.laneWidth}px`,color:i.series(b)},children:[s.lanes[b]?.group&&a("small",{children:s.
lanes[b].group}),s.laneName(b)]}))]}),a("div",{class:"content",style:{width:v,height:`${f}px`},children:a("div",{class:"window",style:{top:`${p}px`},children:[a(
"div",{id:"steps",role:"listbox","aria-label":"Steps",tabIndex:0,"aria-activedescendant":g.steps.includes(n)?`step-${n+1}`:void 0,children:g.steps.map(k)}),a("s\
vg",{class:"lanes","aria-hidden":"true",width:g.width,height:g.height,style:{left:`${y}px`},children:a(Ce,{frame:g,palette:i,selected:n})})]})})]}),a(Ht,{run:s,
palette:i})]})}var Vt=typeof acquireVsCodeApi=="function"?acquireVsCodeApi():void 0;function Wt(t,e,n){if(Vt){Vt.postMessage({type:"save",name:t,text:n});return}let r=document.
createElement("a");r.href=URL.createObjectURL(new Blob([n],{type:e})),r.download=t,r.click(),setTimeout(()=>URL.revokeObjectURL(r.href),6e4)}var Ut=12,Bt=48;function Bn(t,{variable:e,path:n,action:r,before:i,after:o},s=Bt){let u=(t.variables[e]?.name??"")+n,[c,l]=[i,o].map(m=>m===void 0?void 0:P(m,s));
return r==="insert"?`${u} + ${l??""}`:r==="remove"?`${u} \u2212 ${c??""}`:c===void 0?`${u} = ${l??""}`:`${u}: ${c} \u2192 ${l??""}`}function et(t,e){let n=({variable:r,
path:i,action:o,after:s})=>{let u=t.variables[r]?.name??"";return t.channels.has(u)?5:u==="pc"?4:o!=="replace"||typeof s=="object"?3:typeof s=="string"?0:i.includes(
".")?2:1};return e.toSorted((r,i)=>n(r)-n(i))}function tt(t,e,n){let r=et(t,n).slice(0,Ut),i=r.map(c=>Bn(t,c));n.length>r.length&&i.push("\u2026");let o=e.label===
void 0?e.text?.split(`
`).slice(1).join(" "):e.text;if(o&&i.unshift(M(L(o,300))),i.length===0)for(let[c,l,m]of e.accesses?.slice(0,Ut)??[])i.push(`${c} ${l}: ${P(m,Bt)}`);let s=e.kind&&
["failed","rejected","unchecked"].includes(e.kind)?[e.kind]:[],u=M(L(t.stepName(e),300));return{process:t.laneName(e.lane),name:u,caption:t.sources.caption(e),tags:s,
effects:i}}var Le=class{constructor(e){this.view=e;this.cursor=e.run.cursor()}view;cache=new Map;cursor;of(e){let n=this.cache.get(e);if(n)return n;let{run:r}=this.
view,i=this.cursor.edits(e).filter(({variable:s})=>this.view.showsVariable(s)),o=tt(r,r.step(e),i);for(let{kind:s,start:u}of r.faultsAt(e)){let c=s==="other"?"f\
ault":s;u===e&&!o.tags.includes(c)&&o.tags.push(c)}return e===r.finalStep&&["invariant","property","deadlock"].includes(r.outcome.kind)&&o.tags.push(r.outcome.kind===
"deadlock"?"deadlock":"violation"),this.cache.set(e,o),o}};function le({process:t,name:e,caption:n,tags:r}){return[t,e+(n?`: ${n}`:""),...r.map(i=>`(${i})`)].filter(
Boolean).join(" ")}function q(t){let e=/[^\p{L}\p{N} _.,()=+/-]|(?<=direction) /gu;return L(M(t),100).replace(/\$(?=\$)|:(?=fa-)/g,"$&\u200B").replace(e,r=>`#${r.codePointAt(0)??0}\
;`)||"#32;"}function Gt(t,e,[n,r]){let i=t.rows.slice(n,r),[o,...s]=(t.columns.length>0?Gn:zn)(t,e,i);return`${[o,...s.map(u=>`    ${u}`)].join(`
`)}
`}function Gn(t,e,n){let{run:r,columns:i}=t,o=l=>t.column(l)===void 0?void 0:`p${l??0}`,s=[...new Set([i[0],i.at(-1)])].map(o).join(","),u=["sequenceDiagram",...i.
map(l=>`participant p${l} as ${q(r.laneName(l)??"")}`)],c=!1;for(let l of n){r.repeats(l)&&!c&&u.push("loop forever"),c=r.repeats(l);let[m,d]=[[],[]];for(let{label:_,
from:h,to:g,sent:y,received:v,lost:w}of r.messagesAt(l)){let[k,b]=[o(h),o(g)];if(!k||!b||(v===l&&m.push(`${k}->>${b}: ${q(_)}`),v!==void 0||y!==l))continue;let[
T,H]=w===void 0?["--)","not received"]:["--x","lost"];d.push(`${k}${T}${b}: ${q(_)} (${H})`)}let p={...e.of(l),process:void 0},f=`Note over ${o(r.step(l).lane)??
s}: ${l+1}. ${q(le(p))}`;u.push(...m,f,...d);for(let{text:_,start:h}of r.faultsAt(l))_!==p.name&&u.push(`Note over ${s}: ${h===l?"":"end of "}${q(_)}`)}return c&&
u.push("end"),n.includes(r.finalStep)&&u.push(`Note over ${s}: ${q(r.outcome.summary)}`),u}function zn({run:t},e,n){let r=["flowchart TD"];for(let[s,u]of n.entries()){
let c=e.of(u),l=[`${u+1}. ${le(c)}`,...c.effects.slice(0,3)].map(q).join("<br>");r.push(`s${u}["Step ${l}"]`),s>0&&r.push(`s${n[s-1]??0} --> s${u}`)}let[i,o]=[n.
find(s=>t.repeats(s)),n.at(-1)??0];return i!==void 0&&r.push(`s${o} -. forever .-> s${i}`),n.includes(t.finalStep)&&r.push(`s${t.finalStep} --- outcome(["${q(t.
outcome.summary)}"])`),r}var Q=16,Pe=72;function zt(t,e,[n,r],i){let{run:o,columns:s}=t,u=new te(t,n,r,$e(t,480)),c=Q+(String(o.steps.length).length+2)*6.7+12,l=s.length>0?480:760,m=Math.
round(c+l),d=o.cycleText(),[p,f]=[m+u.width+Q,Pe+u.height+Q+(d?20:0)],_=(w,k)=>L(M(w),Math.floor(k/6.7)),h=M(`${o.document.title}: ${o.outcome.summary}`),g=w=>{
let k=e.of(w),{lane:b,label:T}=o.step(w),H=u.y(w),D=i.series(o.lanes.length>0?b:T),V=o.repeats(w)?i.cycle:k.tags.length>0&&!k.tags.includes("unchecked")&&i.danger;
return a("g",{children:[V&&a("rect",{y:H-46/2,width:p,height:46,fill:V,"fill-opacity":.08}),a("text",{x:c-20,y:H+4,"text-anchor":"end",fill:i.muted,children:w+1}),
a("circle",{cx:c-10,cy:H,r:3,fill:D}),a("text",{x:c,y:H-4,fill:D,"font-weight":"bold",children:_(le(k),l)}),a("text",{x:c,y:H+12,fill:i.text,children:_(k.effects.
join(", "),l)})]})},y=document.createElement("div");re(a("svg",{width:p,height:f,viewBox:`0 0 ${p} ${f}`,role:"img","font-family":Ee,"font-size":11,children:[a(
"title",{children:h}),a("rect",{width:p,height:f,rx:8,fill:i.background}),a("text",{x:Q,y:30,"font-size":15,"font-weight":"bold",fill:o.hasFailed?i.danger:i.text,
children:_(h,(p-2*Q)*11/15)}),s.map(w=>a("text",{x:m+(u.x(w)??0),y:Pe-10,"text-anchor":"middle","font-weight":"bold",fill:i.series(w),children:_(o.laneName(w)??
"",u.laneWidth)})),a("g",{transform:`translate(0 ${Pe})`,children:u.steps.map(g)}),a("svg",{x:m,y:Pe,width:u.width,height:u.height,children:a(Ce,{frame:u,palette:i})}),
d&&a("text",{x:Q,y:f-Q,fill:i.cycle,"font-weight":"bold",children:d})]}),y);let v=new XMLSerializer().serializeToString(y.firstChild??y);return re(null,y),`${v}\

`}var jn=1e3,qn=400,Kn=5e4;function jt({view:t,summaries:e,step:n,palette:r}){let[i,o]=S(""),{rows:s,run:u}=t,c=p=>{let f=Math.max(0,Math.min(Math.floor(t.row(n)-
p/2+.5),s.length-p));return[f,Math.min(s.length,f+p)]},l=([p,f],_,h,g)=>{let y=u.document.title.replace(/^.*[/\\]|\.tla$/g,"").replace(/[^\w-]+/g,"-").slice(0,60);
Wt(`${y||"run"}.${_}`,h,g),o(f-p<s.length?`Exported steps ${(s[p]??0)+1} to ${(s[f-1]??0)+1}.`:"")},m=()=>{let p=c(jn);l(p,"svg","image/svg+xml",zt(t,e,p,r))},d=p=>{
let f=Gt(t,e,c(p));f.length>Kn&&p>1?d(Math.floor(p*.7)):l(c(p),"mmd","text/plain",f)};return a($,{children:[a("output",{"aria-label":"Export",class:"muted",children:i}),
a("button",{onClick:m,children:"Export SVG"}),a("button",{onClick:()=>d(qn),children:"Export Mermaid"})]})}function F({count:t,item:e,batch:n=50,pinned:r=[]}){let[i,o]=S(n),s=Array.from({length:Math.min(t,i)},(l,m)=>m),u=[...r].filter(l=>l>=i&&l<t).sort((l,m)=>l-m).slice(
0,n),c=t-s.length-u.length;return a($,{children:[s.map(e),c>0&&a("li",{children:a("button",{class:"link",onClick:()=>o(i*3),children:[c.toLocaleString("en")," m\
ore\u2026"]})}),u.map(e)]})}function K({title:t,heading:e="h3",isCollapsed:n,children:r}){let[i,o]=S(),s=i??!n;return a("section",{"aria-label":t,children:[a(e,{children:a("button",{class:"\
disclosure","aria-expanded":s,onClick:()=>o(!s),children:t})}),s&&r]})}var Xn="archetype assert await call either else elsif end goto if macro mapping or print procedure process return skip then when while with yield CASE CHOOSE DO\
MAIN ELSE ENABLED EXCEPT FALSE IF IN LET OTHER SUBSET THEN TRUE UNCHANGED UNION",Jn=new RegExp(String.raw`(\\\*.*|\(\*.*?(?:\*\)|$))|("(?:[^"\\]|\\.)*"?)|(?<![\\.])\b(${Xn.
replaceAll(" ","|")})\b`,"g"),Yn=2e3;function Fe(t){let e=M(L(t,Yn)),n=[],r=0;for(let{0:i,1:o,2:s,index:u}of e.matchAll(Jn))n.push(e.slice(r,u),a("span",{class:o?
"comment":s?"string":"keyword",children:i})),r=u+i.length;return[...n,e.slice(r)]}var qt=25,Zn=120;function Ne({sources:t,source:e,ranges:n,markers:r}){let[i,o]=S([]),s=t.lines(e),u=new Set;for(let[h,g]of[...n,...i])for(let y=Math.max(1,h);y<=
Math.min(g,s.length,h+Zn);y+=1)u.add(y);let c=[...u].sort((h,g)=>h-g),l=h=>s[h-1]??"",m=Math.min(...c.map(h=>/[^ ]/.exec(l(h))?.index??1/0)),d=(h,g)=>a("button",
{class:"link",onClick:()=>o([...i,h]),children:g}),[p=1,f=s.length]=[c[0],c.at(-1)],_=(h,g)=>{let y=r.filter(({span:b})=>b[0]===e&&b[1]<=h&&h<=b[3]),v=y.some(b=>b.
kind==="culprit")?"culprit":y.length>0?"taken":"",w=new Set(y.flatMap(({span:b,note:T})=>T&&b[1]===h?[T]:[])),k=h-(c[g-1]??h-1)-1;return a($,{children:[k>0&&a("\
div",{class:"fold",children:d([h-k,h],`\u22EF ${k} ${k===1?"line":"lines"}`)}),a("div",{class:`code ${v}`,"data-depth":Math.min(y.length,3),children:[a("span",{
class:"number",children:h}),a("code",{children:[Fe(l(h).slice(m)),[...w].map(b=>a("span",{class:"note",title:L(b,2e3),children:L(b,60)}))]})]})]})};return a("fi\
gure",{class:"excerpt",children:[a("figcaption",{children:[a("span",{children:[t.name(e),":",p]}),p>1&&d([p-qt,p],"more above"),f<s.length&&d([f,f+qt],"more bel\
ow")]}),c.map(_)]})}var Qn=24;function Xt({sources:t,step:e}){let n=t.body(e),r=[];for(let{span:c,text:l}of e.branches??[]){let m=t.span(c);m&&r.push({span:m,kind:"taken",note:l})}
let i=t.span(e.span);i&&r.push({span:i,kind:"culprit",note:e.kind==="failed"?"failed here":"blocked here"});let o=[];if(n){let c=r.filter(({span:d})=>ae(n,d)),l=c.
length>0&&n[3]-n[1]>=Qn,m=c.map(({span:d})=>Kt(t,d));o.push({span:n,ranges:[[n[1],l?n[1]+1:n[3]],...m]})}for(let{span:c}of r){if(o.some(d=>ae(d.span,c)))continue;
let l=Kt(t,c),m=o.find(({span:d})=>d!==n&&d[0]===c[0]&&l[0]<=d[3]+4&&l[1]>=d[1]-4);m?m.ranges.push(l):o.push({span:c,ranges:[l]})}let s=c=>{let{span:l,ranges:m}=o[c]??
{};return l&&m&&a("li",{children:a(Ne,{sources:t,source:l[0],ranges:m,markers:r})},m.join()+l.join())},u=o.flatMap(({span:c},l)=>ae(c,i)?[l]:[]);return a("ul",{
children:a(F,{count:o.length,item:s,batch:8,pinned:u})})}function Kt(t,[e,n,,r]){let i=t.lines(e);for(;/^\s*\\\*/.test(i[n-2]??"");)n-=1;return[n-1,r]}var Jt=44,nt=160;function I({name:t,value:e,marks:n,isOpen:r}){let[i,o]=S(),s=e===void 0?"unknown":P(e,nt),u=j(e)?.length,c=!!n&&n.children.size+n.removed.length>
0,l=c||(u===void 0?s.length>=nt:s.length>Jt),m=l&&(i??(c||!!r)),d=n?.action?"ins":"span",p=a($,{children:[t&&a("span",{class:"name",children:t})," ",n?.before!==
void 0&&a($,{children:[a("del",{children:P(n.before,Jt)})," \u2192"," "]}),m?a("span",{class:"muted",children:tr(e)}):a(d,{class:"value",children:s})]});return a(
"li",{class:n?n.action??"modified":void 0,children:[l?a("button",{class:"disclosure line","aria-expanded":m,onClick:()=>o(!m),children:p}):a("div",{class:"line",
children:p}),m&&e!==void 0&&(u===void 0?a("pre",{children:P(e)}):a(er,{value:e,marks:n}))]})}function er({value:t,marks:e}){let n=i=>{let o=Z(t)?"":xe(t,i).replace(
/^\./,"");return a(I,{name:o,value:we(t,i),marks:e?.children.get(i)},o||i)},r=i=>{let o=e?.removed[i]??"",[s,u]=B(t)?o:[void 0,o];return a("li",{class:"remove",
children:a("div",{class:"line",children:[s!==void 0&&a("span",{class:"name",children:ie(s).replace(/^\./,"")})," ",a("del",{children:P(u,nt)})]})})};return a("u\
l",{children:[a(F,{count:e?.removed.length??0,item:r}),a(F,{count:j(t)?.length??0,item:n,pinned:e?.children.keys()})]})}function tr(t){let e=j(t)?.length;if(e===
void 0)return"";let[n,r]=B(t)?typeof t.map[0]?.[0]=="string"?["record","field"]:["function","key"]:[Z(t)?"set":"sequence","element"];return e===0?`empty ${n}`:`${n}\
 with ${e.toLocaleString("en")} ${r}${e===1?"":"s"}`}function Yt({view:t,cursor:e}){let{run:n}=t,r=A(()=>{let c=new Map([void 0,...t.columns].map(l=>[l,[]]));for(let[l,{lane:m}]of n.variables.entries())t.showsVariable(
l)&&c.get(m)?.push(l);return[...c].filter(([,l])=>l.length>0)},[n,t]),i=e.marks().children,o=c=>a(I,{name:n.variables[c]?.name??"",value:e.state[c],marks:i.get(
c)},c),s=c=>{let[l,m=[]]=r[c]??[];if(n.lanes.length===0)return m.map(o);let d=l===void 0||m.length<=6||m.some(p=>i.has(p));return a(nr,{name:n.laneName(l)??"Glo\
bal variables",isOpen:d,children:m.map(o)},l??-1)},u=r.flatMap(([,c],l)=>c.some(m=>i.has(m))?[l]:[]);return a("ul",{class:"tree",children:a(F,{count:r.length,item:s,
pinned:u})})}function nr({name:t,isOpen:e,children:n}){let[r,i]=S(),o=r??e;return a("li",{children:[a("button",{class:"disclosure line group","aria-expanded":o,
onClick:()=>i(!o),children:t}),o&&a("ul",{children:n})]})}function Zt({run:t,step:e,select:n}){let r=(u,c)=>a("button",{class:"link",onClick:()=>n(c),children:[u," in step ",c+1]}),i=({sent:u,received:c,lost:l})=>u!==e?
u===void 0?"sender unknown":r("sent",u):c!==void 0?r("received",c):l===void 0?"not received":l===e?"lost":r("lost",l),o=t.messagesAt(e),s=u=>{let c=o[u];if(!c)return null;
let l=c.sent===e,m=t.laneName(l?c.to:c.from);return a("li",{children:[l?"Sends":c.received===e?"Receives":"Loses"," ",a("code",{children:M(c.label)}),m!==void 0&&
` ${l?"to":"from"} ${m}`," (",i(c),")",c.value!==void 0&&a("ul",{class:"tree",children:a(I,{name:c.channel??"",value:c.value})})]})};return a("ul",{class:"traff\
ic",children:a(F,{count:o.length,item:s})})}function He({run:t}){let{sources:e,outcome:n}=t,{details:r=[],explanation:i=[]}=n,o=t.cycleText(),s=e.span(i.findLast(({span:m})=>m!==void 0)?.span),u=n.span===
t.step(t.finalStep).span?s:e.span(n.span)??s;if(r.length+i.length===0&&!o&&!u)return null;let c=s?[{span:s,kind:"culprit"}]:[],l=u?.[1]??0;for(;u&&/^\s*\\\*|==\s*$/.
test(e.lines(u[0])[l-2]??"");)l-=1;return a("div",{class:t.hasFailed?"explanation failed":"explanation",children:a(K,{heading:"h2",title:t.hasFailed?"What went \
wrong":"Details",children:[a("p",{children:a("b",{children:n.summary})}),o&&a("p",{children:o}),u&&a(Ne,{sources:e,source:u[0],ranges:[[l,u[3]]],markers:c}),i.length>
0&&a("ol",{class:"conjuncts","aria-label":"From the invariant to its false part",children:i.map(({text:m,bindings:d=[]})=>a("li",{children:[a("code",{children:Fe(
m)}),a("ul",{class:"tree",children:d.map(([p,f])=>a(I,{name:`${p} =`,value:f}))})]}))}),r.map(m=>a("pre",{children:M(m)}))]})})}var Qt=new Map([["failed","This step fails."],["rejected","The model cannot take this recorded step."],["unchecked","This step was recorded after the mismatch, \
and was not checked."]]);function en({view:t,step:e,select:n}){let{run:r}=t,i=A(()=>r.cursor(),[r]),o=et(r,i.edits(e)).filter(({variable:_})=>t.showsVariable(_)),
s=r.step(e),{accesses:u=[],kind:c=""}=s,l=r.sources.caption(s),m=s.text===r.stepName(s)?void 0:s.text,d=r.faults.filter(({start:_,end:h=1/0})=>_<=e&&e<=h),p=!!r.
sources.body(s)||s.span!==void 0||!!s.branches?.length,f=_=>{let[h,g,y]=u[_]??[];return a(I,{name:`${h??""} ${g??""}`,value:y})};return a("aside",{class:"inspec\
tor","aria-label":"Selected step",tabIndex:0,children:[e===r.finalStep&&a(He,{run:r}),a("h2",{children:["Step ",e+1,": ",r.laneName(s.lane)," ",a("code",{children:M(
r.stepName(s))})]}),l&&a("p",{class:"caption",children:[l,"."]}),!t.showsStep(e)&&a("p",{class:"muted",children:"The filters hide this step in the diagram."}),Qt.
has(c)&&a("p",{class:c==="unchecked"?"muted":"problem",children:Qt.get(c)}),m&&a("pre",{class:"reason",children:M(m)}),d.slice(-10).map(_=>a("p",{class:"fault",
children:[M(_.text),_.start<e&&` (since step ${_.start+1})`]})),r.messagesAt(e).length>0&&a(K,{title:"Messages",children:a(Zt,{run:r,step:e,select:n})}),o.length>
0&&a(K,{title:"Changes",children:a("ul",{class:"tree",children:a(F,{count:o.length,item:_=>o[_]&&a(rr,{run:r,edit:o[_]}),batch:12})})}),u.length>0&&a(K,{title:"\
Reads and writes",isCollapsed:o.length>0,children:a("ul",{class:"tree",children:a(F,{count:u.length,item:f})})}),p&&a(K,{title:"Source",children:a(Xt,{sources:r.
sources,step:s})}),r.variables.length>0&&a(K,{title:"State",children:a(Yt,{view:t,cursor:i})})]})}function rr({run:t,edit:{variable:e,path:n,action:r,before:i,after:o}}){
let s=(t.variables[e]?.name??"")+n;if(r==="remove")return a("li",{class:"remove",children:a("div",{class:"line",children:[a("span",{class:"name",children:[s," \u2212"]}),
" ",a("del",{children:P(i??"",160)})]})});let u={action:r,before:i,children:new Map,removed:[]};return a(I,{name:r==="insert"?`${s} +`:s,value:o,marks:u})}function tn({session:t,step:e}){let[n,r]=S(""),[i,o]=S();return O(()=>{let s=!0;return o(void 0),n&&t.evaluate(e,n).then(u=>{s&&o(u)}),()=>s=!1},[n,e,t.live.revision]),
a("div",{class:"evaluator",children:[a("input",{type:"text","aria-label":"Expression",placeholder:`Evaluate a TLA+ expression in the state of step ${e+1}, and p\
ress Enter`,spellcheck:!1,onKeyDown:({key:s,currentTarget:u})=>{s==="Enter"&&r(u.value.trim())}}),a("div",{role:"status","aria-label":"Value",children:i&&("erro\
r"in i?a("pre",{class:"problem",children:i.error}):a("ul",{class:"tree",children:a(I,{name:`${n} =`,value:i.value,isOpen:!0})}))})]})}function nn({run:t,step:e,session:n,palette:r}){let{choices:i=[],moreChoices:o,diagnostics:s,notice:u}=n.live,c=A(()=>t.cursor(),[t]),l=t.steps.length-1,m=d=>{let p=i[d]??
{},f=c.preview(l,p.changes??[],_=>tt(t,p,_));return l<0&&(f.name=`Initial state ${d+1}`),f.caption??=p.branches?.map(({text:_})=>_).join("; "),a("li",{children:a(
"button",{onClick:()=>n.take(d),children:a(Te,{summary:f,colour:r.series(p.lane??p.label)})})})};return a("section",{class:"live","aria-label":"Explore",children:[
a("div",{class:"controls",children:[a("h2",{children:l<0?"Pick an initial state":`Pick step ${l+2}`}),e<l&&a("button",{onClick:()=>n.back(e),children:["Go back \
to step ",e+1]}),a("button",{disabled:l<0,onClick:n.undo,children:"Undo"})]}),a("div",{role:"alert",children:[n.problem&&a("p",{class:"problem",children:n.problem}),
s&&a("pre",{class:"problem",children:s}),u&&a("p",{class:"muted",children:u})]}),a("ul",{class:"choices","aria-label":"Enabled steps",children:a(F,{count:i.length,
item:m})}),i.length===0&&a("p",{class:"muted",children:"No step is enabled."}),!!o&&a("p",{class:"muted",children:[o.toLocaleString("en")," more are enabled, bu\
t not listed."]}),l>=0&&a(tn,{session:n,step:e})]})}var or=500,on="The server does not answer. Is `mpcal-build explore` still running?";async function rn(t){let e=new URLSearchParams(location.search).get("token")??
"";try{return await(await fetch("/api",{method:"POST",headers:{"Content-Type":"application/json","X-Mpcal-Token":e},body:JSON.stringify(t)})).json()}catch{return{
error:on}}}function sn(t,e){let{live:n}=t.document,[r,i]=S(),o=U(n?.revision),s=async(c,l)=>{let m=await rn({...c,revision:l});l===o.current&&("error"in m?i(m.error):
"unchanged"in m?i(d=>d===on?void 0:d):(o.current=m.live?.revision,i(void 0),e(new ee(m))))};if(O(()=>{if(!n)return;let c=!1,l=setInterval(()=>{c||(c=!0,s({op:"p\
oll"},o.current).finally(()=>c=!1))},or);return()=>clearInterval(l)},[]),!n)return;let u=c=>{s({op:"back",step:c},n.revision)};return{live:n,problem:r,take:c=>{
s({op:"take",choice:c},n.revision)},back:u,undo:()=>{t.steps.length>0&&u(t.steps.length-2)},evaluate:(c,l)=>rn({op:"evaluate",step:c,expression:l})}}var Ie=class{constructor(e,n){this.run=e;let r=new Set(n.processes);this.variableNames=new Set(n.variables),this.columns=e.lanes.flatMap(({name:i},o)=>r.size===
0||r.has(i)?[o]:[]),this.columnOfLane=new Map(this.columns.map((i,o)=>[i,o])),this.rowOfStep=new Float64Array(e.steps.length);for(let[i,{lane:o,changes:s}]of e.
steps.entries()){let u=o===void 0||this.columnOfLane.has(o),c=this.variableNames.size===0||s?.some(([m])=>this.showsVariable(m)),l=i===0||u&&c;this.rowOfStep[i]=
l?this.rows.push(i)-1:this.rows.length-.5}}run;rows=[];columns;columnOfLane;rowOfStep;variableNames;get filtersVariables(){return this.variableNames.size>0}row(e){
return this.rowOfStep[e]??this.rows.length-.5}column(e){return e===void 0?void 0:this.columnOfLane.get(e)}showsStep(e){return Number.isInteger(this.row(e))}showsVariable(e){
return!this.filtersVariables||this.variableNames.has(this.run.variables[e]?.name??"")}move(e,n){let r=(n>0?Math.floor:Math.ceil)(this.row(e))+n;return this.rows[Math.
max(0,Math.min(this.rows.length-1,r))]??e}};var an=new WeakMap;function sr(t){let e=t.cursor();return t.steps.map((n,r)=>{let i=[t.laneName(n.lane),t.stepName(n),n.kind,n.text,t.sources.caption(n)];for(let{
text:o}of n.branches??[])i.push(o);for(let{variable:o,path:s,before:u,after:c}of e.edits(r))i.push(`${t.variables[o]?.name??""}${s}:`,P(c??u??""));for(let[,o,s]of n.
accesses??[])i.push(o,P(s));for(let{label:o,value:s,lost:u}of t.messagesAt(r))i.push(o,s===void 0?"":P(s),u===r?"lost":"");for(let{kind:o,text:s}of t.faultsAt(r))
i.push(o,s);return i.join(" ").toLowerCase()})}function ln(t,e){let n=e.toLowerCase().split(/\s+/).filter(Boolean);if(n.length===0)return[];let r=an.get(t.run)??
sr(t.run);return an.set(t.run,r),t.rows.filter(i=>n.every(o=>r[i]?.includes(o)))}function ce(t,e,n){return n>0?t.find(r=>r>e)??t[0]:t.findLast(r=>r<e)??t.at(-1)}function cn({run:t,select:e,children:n}){let{title:r,origin:i,facts:o=[]}=t.document,{summary:s,kind:u}=t.outcome;return a("header",{class:t.hasFailed?"failed":
u,children:[a("div",{class:"verdict",children:[a("h1",{children:[a("span",{class:"title",children:[r,":"]})," ",s]}),t.hasFailed&&t.steps.length>0&&a("button",{
class:"link",onClick:()=>e(t.finalStep),children:["at step ",t.finalStep+1]}),a("dl",{class:"facts",children:[["from",i],...o].map(([c,l])=>a("div",{children:[a(
"dt",{children:c})," ",a("dd",{children:l})]}))})]}),a("div",{class:"actions",children:n})]})}var ir=new Map([["ArrowDown","\u2193"],["ArrowUp","\u2191"],["ArrowLeft","\u2190"],["ArrowRight","\u2192"]]);function un({dialog:t,shortcuts:e}){return a("dialo\
g",{ref:t,"aria-labelledby":"help-title",children:[a("h2",{id:"help-title",children:"Keyboard shortcuts"}),a("table",{children:e.map(({keys:n,description:r})=>a(
"tr",{children:[a("th",{scope:"row",children:n.map(i=>a("kbd",{children:ir.get(i)??i}))}),a("td",{children:r})]}))}),a("button",{onClick:({currentTarget:n})=>n.
closest("dialog")?.close(),children:"Close"})]})}var ar=/^(Arrow|Page|Home$|End$)/;function pn(t){se(()=>{let e=n=>{let r=n.target instanceof Element?n.target:document.body;if(n.ctrlKey||n.metaKey||n.altKey||r.
closest("input:not([type=checkbox]), dialog")||ar.test(n.key)&&r.closest(".inspector, .live, .menu"))return;let i=t.find(({keys:o})=>o.includes(n.key));i&&(n.preventDefault(),
i.action())};return addEventListener("keydown",e),()=>removeEventListener("keydown",e)})}function mn(){let t=new URLSearchParams(location.hash.slice(1)),e=Number(t.get("step"));return{step:Number.isInteger(e)&&e>0?e-1:void 0,processes:t.getAll("proc\
ess"),variables:t.getAll("variable"),query:t.get("search")??""}}function lr({step:t,processes:e,variables:n,query:r}){let i=new URLSearchParams;t!==void 0&&i.set(
"step",String(t+1));for(let s of e)i.append("process",s);for(let s of n)i.append("variable",s);r&&i.set("search",r);let o=new URL(location.href);o.hash=i.toString();
try{history.replaceState(null,"",o)}catch{}}var cr=100;function fn(){let[t,e]=S(mn);return O(()=>{let n=()=>e(mn());return addEventListener("hashchange",n),()=>removeEventListener(
"hashchange",n)},[]),O(()=>{let n=location.hash,r=setTimeout(()=>{location.hash===n&&lr(t)},cr);return()=>clearTimeout(r)},[t]),[t,n=>e(r=>({...r,...n}))]}var Oe=15;function dn(t,e,n,r){let{run:i,rows:o}=t,s=l=>i.step(l).lane===i.step(e).lane,u=i.messagesAt(e);return[[["ArrowDown","j"],"Next step",()=>t.move(e,1)],
[["ArrowUp","k"],"Previous step",()=>t.move(e,-1)],[["PageDown"],`${Oe} steps forward`,()=>t.move(e,Oe)],[["PageUp"],`${Oe} steps back`,()=>t.move(e,-Oe)],[["Ho\
me"],"First step",()=>o[0]],[["End"],"Last step",()=>o.at(-1)],[["J"],"Next step of the same process",()=>o.find(l=>l>e&&s(l))],[["K"],"Previous step of the sam\
e process",()=>o.findLast(l=>l<e&&s(l))],[["ArrowLeft"],"The step that sent the received message",()=>u.find(({received:l})=>l===e)?.sent],[["ArrowRight"],"The \
step that receives the sent message",()=>u.find(({sent:l,received:m})=>l===e&&m!==void 0)?.received],[["f"],"The failure",()=>i.finalStep],[["n"],"Next match",()=>ce(
n,e,1)],[["N"],"Previous match",()=>ce(n,e,-1)]].map(([l,m,d])=>({keys:l,description:m,action:()=>r(d()??e)}))}var hn=8,rt=matchMedia("(prefers-color-scheme: dark)");function _n(){let t=document.body.dataset.vscodeThemeKind;return t?!t.endsWith("light"):rt.matches}function ur(t){
document.documentElement.dataset.theme=t?"dark":"light";let e=getComputedStyle(document.documentElement),n=o=>e.getPropertyValue(`--${o}`).trim(),r=Array.from({
length:hn},(o,s)=>n(`series-${s}`)),i=n("muted");return{background:n("background"),text:n("text"),muted:i,rule:n("rule"),accent:n("accent"),danger:n("danger"),warning:n(
"warning"),cycle:n("cycle"),series:o=>o===void 0?i:r[o%hn]??i}}function gn(){let[t,e]=S(_n);return O(()=>{let n=()=>e(_n()),r=new MutationObserver(n);return r.observe(
document.body,{attributeFilter:["data-vscode-theme-kind"]}),rt.addEventListener("change",n),()=>{r.disconnect(),rt.removeEventListener("change",n)}},[]),{palette:A(
()=>ur(t),[t]),isDark:t,toggle:()=>e(!t)}}function ot({title:t,hint:e,names:n,chosen:r,choose:i}){let o=U(null);O(()=>{let c=({target:l})=>{o.current&&!o.current.contains(l)&&(o.current.open=!1)};return addEventListener(
"pointerdown",c),()=>removeEventListener("pointerdown",c)},[]);let s=({key:c})=>{c!=="Escape"||!o.current||(o.current.open=!1,o.current.querySelector("summary")?.
focus())},u=c=>i(r.includes(c)?r.filter(l=>l!==c):[...r,c]);return n.length===0?null:a("details",{class:"menu",ref:o,onKeyDown:s,children:[a("summary",{class:r.
length>0?"active":"",children:[t,": ",r.length>0?`${r.length} of ${n.length}`:"all"]}),a("div",{role:"group","aria-label":t,children:[a("p",{class:"muted",children:e}),
n.map(c=>a("label",{children:[a("input",{type:"checkbox",checked:r.includes(c),onChange:()=>u(c)})," ",c]}))]})]})}function yn({view:t,step:e,selection:n,matches:r,searchBox:i,update:o}){let{run:s}=t,u=A(()=>[...new Set(s.variables.map(({name:f})=>f))].sort(),[s]),c=n.processes.
length+n.variables.length>0,l=r.indexOf(e)+1,m=`${r.length.toLocaleString("en")} ${r.length===1?"match":"matches"}`,d=f=>{f.key==="Enter"&&o({step:ce(r,e,f.shiftKey?
-1:1)??e}),(f.key==="Enter"||f.key==="Escape")&&f.preventDefault(),f.key==="Escape"&&document.getElementById("steps")?.focus()},p=f=>{Number.isInteger(f)&&o({step:Math.
max(1,Math.min(s.steps.length,f))-1})};return a("nav",{class:"toolbar","aria-label":"Steps and filters",children:[a("button",{"aria-label":"Previous step",onClick:()=>o(
{step:t.move(e,-1)}),children:"\u2191"}),a("button",{"aria-label":"Next step",onClick:()=>o({step:t.move(e,1)}),children:"\u2193"}),a("label",{children:["Step",
" ",a("input",{type:"number",min:1,max:s.steps.length,value:e+1,onChange:({currentTarget:f})=>p(f.valueAsNumber)},s.steps.length)," ","of ",s.steps.length.toLocaleString(
"en")]}),a(ot,{title:"Processes",hint:"Show only the steps of:",names:s.lanes.map(({name:f})=>f),chosen:n.processes,choose:f=>o({processes:f})}),a(ot,{title:"Va\
riables",hint:"Show only the steps that change:",names:u,chosen:n.variables,choose:f=>o({variables:f})}),c&&a("button",{onClick:()=>o({processes:[],variables:[]}),
children:["Clear filters (",(s.steps.length-t.rows.length).toLocaleString("en")," hidden)"]}),a("input",{type:"search",ref:i,"aria-label":"Search",placeholder:"\
Search labels, values and messages",value:n.query,onInput:({currentTarget:f})=>o({query:f.value}),onKeyDown:d}),a("output",{"aria-label":"Matches",class:"muted",
children:n.query.trim()&&(l>0?`${l.toLocaleString("en")} of ${m}`:m)})]})}function bn({initial:t}){let[e,n]=S(t),[r,i]=fn(),{processes:o,variables:s,query:u}=r,{palette:c,isDark:l,toggle:m}=gn(),d=A(()=>new Ie(e,{processes:o,variables:s}),
[e,o,s]),p=A(()=>new Le(d),[d]),f=A(()=>ln(d,u),[d,u]),_=Math.min(r.step??e.finalStep,e.steps.length-1),h=T=>i({step:T}),g=sn(e,T=>{n(T),i({step:void 0})}),y=U(
null),v=U(null),w=()=>v.current?.showModal(),k=[...dn(d,_,f,h),{keys:["/"],description:"Search",action:()=>y.current?.focus()},...g?[{keys:["u"],description:"Un\
do the last step",action:g.undo}]:[],{keys:["t"],description:"Switch the theme",action:m},{keys:["?"],description:"This list",action:w}];pn(k);let b=e.steps.length>
0;return a($,{children:[a(cn,{run:e,select:h,children:[b&&a(jt,{view:d,summaries:p,step:_,palette:c}),a("button",{onClick:m,children:l?"Light theme":"Dark theme"}),
b&&a("button",{onClick:w,children:"Keys"})]}),b&&a(yn,{view:d,step:_,selection:r,matches:f,searchBox:y,update:i}),a("main",{children:[(b||g)&&a("div",{class:"ru\
n",children:[b&&a(Dt,{view:d,summaries:p,step:_,matches:f,palette:c,select:h}),g&&a(nn,{run:e,step:_,session:g,palette:c})]}),b&&a(en,{view:d,step:_,select:h}),
!b&&!g&&a("div",{class:"inspector",children:[a(He,{run:e}),a("p",{class:"muted",children:"There are no steps to show."})]})]}),a(un,{dialog:v,shortcuts:k})]})}function pr(){let t=A(()=>new ee(JSON.parse(document.getElementById("run")?.textContent??"")),[]);return a(bn,{initial:t})}function mr(){let[t]=At();return t?a(
"p",{role:"alert",class:"problem",children:["This run cannot be shown: ",t instanceof Error?t.message:"unknown error"]}):a(pr,{})}re(a(mr,{}),document.getElementById(
"app")??document.body);})();
